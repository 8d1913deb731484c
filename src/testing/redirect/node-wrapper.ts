/**
 * A shell can replace `NODE_OPTIONS` where no preload sees it, as in `NODE_OPTIONS=--inspect jest`.
 * So under `zerohop run --redirect`, the first `node` on the PATH is this script, which restores the
 * preload. It leaves the PATH before it calls the next `node`, which may be a wrapper too.
 */

/** Within the package's bundles. A temporary folder would outlive its owner on the PATH. */
export const WRAPPER_FOLDER = "redirect-bin";
/** Holds the preload's option. A server would take `ZEROHOP_*` for a directive. */
export const PRELOAD_VARIABLE = "NODE_OPTIONS_ZEROHOP";

export const WRAPPER: string = `#!/bin/sh
case $NODE_OPTIONS in
  *"$${PRELOAD_VARIABLE}"*) ;;
  *) export NODE_OPTIONS="$${PRELOAD_VARIABLE} $NODE_OPTIONS" ;;
esac
PATH=$(
  set -f
  IFS=:
  for folder in $PATH; do
    [ "$folder/node" -ef "$0" ] || printf '%s:' "$folder"
  done
)
PATH=\${PATH%:}
exec node "$@"
`;

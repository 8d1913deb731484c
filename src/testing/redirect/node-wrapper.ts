/**
 * A shell can replace `NODE_OPTIONS` where no preload sees it, as in `NODE_OPTIONS=--inspect jest`,
 * and task runners drop `BUN_OPTIONS`. So under `zerohop run --redirect`, the first `node` and `bun`
 * on the PATH are scripts that restore the preload. They need only the PATH, which also carries the
 * settings: see `tree-protocol.ts`.
 *
 * A wrapper leaves the PATH before it calls the next program of its name, which may be a wrapper
 * too. The preload puts it back for child processes.
 *
 * A project may pin Node in `node_modules/.bin`, which a native task runner puts before the wrapper.
 * So the runner's shell is a wrapper too, which moves ours to the front again. pnpm and `node --run`
 * call `/bin/sh` by its full path. In such a project, the wrapper of pnpm names our shell in a
 * setting, and that of Node runs the script itself.
 */

/** Begins the names of the folders that spell the settings. They do not exist. */
export const SETTINGS_MARK = "zerohop-tree=";
export const PRELOAD_FILE = "redirect.cjs";
/** Carries the variables that dash drops, one on each line, with \x01 for their own line breaks. */
export const DROPPED_VARIABLES = "__ZEROHOP_DROPPED";
/** As the first argument of pnpm's wrapper, it is followed by the real pnpm. */
export const PROGRAM_FLAG = "--zerohop-program";

/** They are among the bundles. One in /tmp would outlive its owner on the PATH. */
export const WRAPPER_FOLDERS: Readonly<Record<"bash" | "bun" | "node" | "pnpm", string>> = {
  node: "redirect-bin",
  bun: "redirect-bun",
  bash: "redirect-bash",
  pnpm: "redirect-pnpm",
};

/** The flags of Node that people follow with a separate value, which is then not the script. */
export const VALUE_FLAGS: readonly string[] = `-r --require --import -C --conditions --loader
  --experimental-loader --env-file --env-file-if-exists --disable-warning --redirect-warnings
  --title --watch-path --inspect-port --unhandled-rejections --dns-result-order
  --max-http-header-size --allow-fs-read --allow-fs-write`.split(/\s+/);

const READ_PATH = `#!/bin/sh
set -f
if [ -z "$BASH_VERSION" ] && [ -r /proc/$$/environ ]; then
  IFS='
'
  for _pair in $(command -p tr '\\n\\0' '\\1\\n' </proc/$$/environ); do
    case \${_pair%%=*} in
      [0-9]* | *[!A-Za-z0-9_]*) export ${DROPPED_VARIABLES}="$${DROPPED_VARIABLES}$_pair$IFS" ;;
    esac
  done
fi 2>/dev/null
IFS=:
_others= _settings=
for _folder in $PATH; do
  case $_folder in
    */${SETTINGS_MARK}*) _settings=$_settings\${_folder##*=} ;;
  esac
  [ "$_folder/\${0##*/}" -ef "$0" ] || _others=$_others$_folder:
done
_others=\${_others%:}
_bundles=\${0%/*/*}
find_project() {
  _folder=$PWD _bins= _pinned= _package=
  while :; do
    [ -z "$_package" ] && [ -f "$_folder/package.json" ] && _package=$_folder/package.json
    [ -d "$_folder/node_modules/.bin" ] && _bins=$_bins$_folder/node_modules/.bin:
    [ -x "$_folder/node_modules/.bin/node" ] && _pinned=yes
    [ -n "$_folder" ] || break
    _folder=\${_folder%/*}
  done
}
`;

// `node --run` starts its shell without the preload, so there the wrapper stays on the PATH.
const NODE = `${READ_PATH}_quoted=$_bundles
case $_bundles in
  *[\\"\\\\]*) _quoted=$(printf %s "$_bundles" | sed 's/["\\\\]/\\\\&/g') ;;
esac
_preload="--require \\"$_quoted/${SETTINGS_MARK}$_settings/../${PRELOAD_FILE}\\""
case $NODE_OPTIONS in
  *"$_preload"*) ;;
  *) export NODE_OPTIONS="$_preload $NODE_OPTIONS" ;;
esac
run_pinned() {
  find_project
  [ -n "$_pinned" ] && [ -n "$_package" ] || return
  while :; do
    case $1 in
      --run) _name=$2; shift; break ;;
      --run=*) _name=\${1#--run=}; break ;;
      ${VALUE_FLAGS.join("|")}) [ $# -gt 1 ] && shift 2 || return ;;
      -*) shift ;;
      *) return ;;
    esac
  done
  _script=$(PATH=$_bins$_others NODE_OPTIONS= node -p \\
    'require(process.argv[1]).scripts[process.argv[2]].trim()' -- "$_package" "$_name" \\
    </dev/null 2>/dev/null) || return
  while [ $# -gt 0 ] && [ "$1" != -- ]; do shift; done
  [ $# -gt 1 ] && shift && _script="$_script \\"\\$@\\""
  cd "\${_package%/*}/" || return
  export NODE_RUN_SCRIPT_NAME="$_name" NODE_RUN_PACKAGE_JSON_PATH="$_package"
  PATH=\${0%/*}:$_bins$_others
  exec /bin/sh -c "$_script" sh "$@"
}
case ":$*" in
  *:--run[:=]*)
    run_pinned "$@"
    exec "$(PATH=$_others NODE_OPTIONS= node -p process.execPath </dev/null)" "$@" ;;
esac
_flags=$NODE_OPTIONS _is_value=
for _word; do
  [ -n "$_is_value" ] && _is_value= && continue
  case $_word in
    ${VALUE_FLAGS.join("|")}) _is_value=yes ;;
    -*) _flags="$_flags $_word" ;;
    *) break ;;
  esac
done
case "$_flags " in
  *" --permission "* | *" --experimental-permission "*)
    set -- "--allow-fs-read=$_bundles/${PRELOAD_FILE}" "$@" ;;
esac
PATH=$_others
exec node "$@"
`;

// Bun runs scripts in bash if it finds one.
const BUN = `${READ_PATH}case $BUN_OPTIONS in
  */${PRELOAD_FILE}*) ;;
  *) export BUN_OPTIONS="\\"--preload=$_bundles/${PRELOAD_FILE}\\" $BUN_OPTIONS" ;;
esac
PATH=$_others
find_project
[ -n "$_pinned" ] && command -v bash >/dev/null && PATH=$_bundles/${WRAPPER_FOLDERS.bash}:$PATH
exec bun "$@"
`;

const NO_GLOBSTAR =
  "zerohop: to redirect the pinned Node, sh replaces pnpm's shell emulator, and ** matches only one folder. Install bash 4 or later.";

// Nothing can wrap pnpm's shell emulator. Bash replaces it, since it expands braces and ** alike.
const PNPM = `${READ_PATH}PATH=$_others
_program=pnpm
[ "$1" = ${PROGRAM_FLAG} ] && _program=$2 && shift 2
_shell=$("$_program" config get script-shell </dev/null 2>/dev/null) || _shell=
case $_shell in
  */${WRAPPER_FOLDERS.pnpm}/shell) ;;
  "" | undefined | null)
    export __ZEROHOP_SHELL=/bin/sh __ZEROHOP_SHELL_FLAGS=
    if [ "$("$_program" config get shell-emulator </dev/null 2>/dev/null)" = true ]; then
      export pnpm_config_shell_emulator=false
      if bash -O globstar -c : 2>/dev/null; then
        __ZEROHOP_SHELL=bash __ZEROHOP_SHELL_FLAGS="-O globstar"
      else
        echo "${NO_GLOBSTAR}" >&2
      fi
    fi ;;
  *) export __ZEROHOP_SHELL="$_shell" __ZEROHOP_SHELL_FLAGS= ;;
esac
export pnpm_config_script_shell="\${0%/*}/shell"
exec "$_program" "$@"
`;

const PNPM_SHELL = `#!/bin/sh
PATH=\${0%/*/*}/${WRAPPER_FOLDERS.node}:$PATH
exec "\${__ZEROHOP_SHELL:-/bin/sh}" $__ZEROHOP_SHELL_FLAGS "$@"
`;

const SHELL = `#!/bin/sh
set -f
IFS=:
_first=\${0%/*/*}/${WRAPPER_FOLDERS.node} _others= _shell=
for _folder in $PATH; do
  case $_folder in
    "$_first" | */${WRAPPER_FOLDERS.bash}) continue ;;
    */${WRAPPER_FOLDERS.node}) ;;
    *) [ -z "$_shell" ] && [ -x "$_folder/\${0##*/}" ] && _shell=$_folder/\${0##*/} ;;
  esac
  _others=$_others:$_folder
done
PATH=$_first$_others
[ $# = 2 ] && [ "$1" = -c ] && set -- "$@" "\${0##*/}"
exec "\${_shell:-/bin/sh}" "$@"
`;

/** The scripts, by their paths among the bundles. */
export const WRAPPERS: Readonly<Record<string, string>> = {
  [`${WRAPPER_FOLDERS.node}/node`]: NODE,
  [`${WRAPPER_FOLDERS.node}/sh`]: SHELL,
  [`${WRAPPER_FOLDERS.bun}/bun`]: BUN,
  [`${WRAPPER_FOLDERS.bash}/bash`]: SHELL,
  [`${WRAPPER_FOLDERS.pnpm}/pnpm`]: PNPM,
  [`${WRAPPER_FOLDERS.pnpm}/shell`]: PNPM_SHELL,
};

/** Puts back the variables, such as `INPUT_DRY-RUN`, that a wrapper's shell has dropped. */
export function restoreDropped(env: NodeJS.ProcessEnv): void {
  for (const pair of env[DROPPED_VARIABLES]?.split("\n") ?? []) {
    const [name, value] = pair.replaceAll("\x01", "\n").split(/=(.*)/s);
    if (name && value !== undefined) env[name] ??= value;
  }
  delete env[DROPPED_VARIABLES];
}

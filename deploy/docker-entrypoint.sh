#!/bin/sh
# The entry point of both images. Through links, it is also redis-cli, redis-server and Valkey's
# two names.
set -eu
main=/opt/zerohop/dist/main.js

case ${0##*/} in
  *-cli) exec node "$main" cli "$@" ;;
  *-server)
    case ${1-} in -v | --version | -h | --help) exec node "$main" "$@" ;; esac
    # The name keeps a configuration file from being taken for a command of zerohop.
    exec node "$main" redis-server "$@"
    ;;
esac

# A configuration file wins over a program of its name, and may be executable when it is mounted.
is_program() {
  case $1 in
    "" | -* | *.conf) false ;;
    */*.sh) [ -x "$1" ] ;;
    */*) [ -f "$1" ] && [ -x "$1" ] && head -c 4 "$1" | grep -qae '^#!' -e '^.ELF' ;;
    *) [ ! -f "$1" ] && command -v "$1" >/dev/null ;;
  esac
}

# Debian's sh would stay process 1 and drop SIGTERM, so a stop would kill the server before it saves.
# Bash gives its place to its last command. The options keep braces and echo as they are in sh.
case "${1-} ${2-}" in
  "sh -"* | "/bin/sh -"* | "/usr/bin/sh -"*)
    case $* in *redis-server* | *valkey-server*) shift && exec bash +B -O xpg_echo "$@" ;; esac
    ;;
esac

case ${1-} in
  cli | cluster | console | help | restart | run | status | stop) set -- node "$main" "$@" ;;
  redis-server | valkey-server)
    [ -f "$1" ] || shift
    set -- redis-server "$@"
    ;;
  */redis-server | */valkey-server)
    shift
    set -- redis-server "$@"
    ;;
  zerohop | */zerohop)
    [ "$1" = zerohop ] && [ -f zerohop ] || shift
    if [ -f "${1-}" ]; then set -- redis-server "$@"; else set -- node "$main" "$@"; fi
    ;;
  *) if is_program "${1-}"; then exec "$@"; else set -- redis-server "$@"; fi ;;
esac

# Only like-redis has this user. Without the capabilities to become it, the server stays root.
if [ "$(id -u)" = 0 ] && id redis >/dev/null 2>&1 && [ -z "${SKIP_DROP_PRIVS-}" ] &&
  setpriv --reuid redis --regid redis --clear-groups true 2>/dev/null; then
  [ -n "${SKIP_FIX_PERMS-}" ] || find /data ! -user redis -exec chown -h redis {} + || true
  set -- setpriv --reuid redis --regid redis --clear-groups "$@"
fi
if id redis >/dev/null 2>&1; then
  if [ "$(umask)" = 0022 ]; then umask 0077; fi
  # Valkey's image takes further options from this variable, split at blanks.
  set -f
  # shellcheck disable=SC2086
  case " $* " in *" redis-server "*) set -- "$@" ${VALKEY_EXTRA_FLAGS-} ;; esac
fi
exec "$@"

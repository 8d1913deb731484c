export const HELP = `zerohop cli [OPTIONS] [COMMAND [ARGUMENT ...]]

Sends a command to a Redis, Valkey or ZeroHop server. Without one it reads commands, a line each,
from standard input, or talks with you. "help COMMAND" explains a command.

  -h HOST  -p PORT  -n DATABASE     127.0.0.1, 6379 and 0 if not said
  -s PATH                           a unix socket instead
  --dir DIR                         the server of a folder instead, started if none runs
  -u redis://USER:PASSWORD@HOST:PORT/DATABASE
  -a PASSWORD  --user NAME          better: the password in REDISCLI_AUTH or ZEROHOP_PASSWORD
  --tls  [--cacert FILE or --ca FILE] [--cert FILE --key FILE]
  -c                                follow redirects of a cluster, or of scoped writers
  -2  -3                            protocol; --json takes 3
  --raw  --no-raw  --json  --csv    how replies look; raw where no terminal shows them
  -x                                the last argument is standard input
  -r TIMES  -i SECONDS              again and again; -1 is for ever
  -e                                exit code 1 for an error reply
  --scan  [--pattern GLOB] [--count N]      print all keys; with -c, those of all primaries
  --bigkeys                                 the largest key of each type
  --eval FILE [KEY ...] [, ARGUMENT ...]    run a Lua script
  --pipe  [--pipe-timeout SECONDS]          send standard input as it is, and count the replies
  --rdb FILE                                save a snapshot of the server; - is standard output
  --latency                                 time PING in ms; without a terminal, for -i seconds
`;

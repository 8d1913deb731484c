/** Directives about listening, connections and their buffers, and TLS. */
import { PORT_MAX } from "../../limits.ts";
import type { DirectiveSpec } from "../directive.ts";
import { bindAddresses, outputBufferLimits } from "../special-types.ts";
import {
  INT_MAX,
  INT64_MAX,
  integer,
  integerOrAuto,
  memory,
  memoryOrPercent,
  octal,
  oneOf,
  optionalText,
  UINT_MAX,
  yesNo,
} from "../value-types.ts";

export const NETWORK: readonly DirectiveSpec[] = [
  {
    name: "port",
    type: integerOrAuto(0, PORT_MAX),
    default: "6379",
    summary: "TCP port. 0 listens on none, auto lets the system choose one.",
    differs: "auto is ours, at the start only.",
  },
  {
    name: "bind",
    type: bindAddresses,
    default: "* -::*",
    summary:
      "Addresses to listen on, IPv4 or IPv6, wildcards included. An empty string listens on none.",
    differs: "With shard owners at the start only.",
  },
  {
    name: "bind-source-addr",
    type: optionalText,
    default: "",
    summary:
      "Local address of new connections to other servers. As in Redis, the system chooses one if " +
      "this one cannot be used.",
  },
  {
    name: "unixsocket",
    type: optionalText,
    default: "",
    set: "fixed",
    summary: "Path of a unix socket to listen on.",
  },
  {
    name: "unixsocketgroup",
    type: optionalText,
    default: "",
    set: "fixed",
    summary: "Group of the unix socket: a name in /etc/group, or a number.",
  },
  {
    name: "unixsocketperm",
    type: octal(0, 0o777),
    default: "0",
    set: "fixed",
    summary: "Permissions of the unix socket; 0 leaves the system's.",
  },
  {
    name: "tcp-backlog",
    type: integer(0, INT_MAX),
    default: "511",
    set: "fixed",
    summary: "How many connections may wait to be accepted.",
  },
  {
    name: "tcp-keepalive",
    type: integer(0, INT_MAX),
    default: "300",
    summary:
      "Idle seconds before TCP keepalive probes start; 0 disables them. Three unanswered probes over the same period close the connection.",
  },
  {
    name: "timeout",
    type: integer(0, INT_MAX),
    default: "0",
    summary: "Seconds after which an idle client is disconnected; 0 is never.",
  },
  {
    name: "maxclients",
    type: integer(1, UINT_MAX),
    default: "10000",
    summary: "Connections served at once.",
  },
  {
    name: "max-new-connections-per-cycle",
    type: integer(1, 1000),
    default: "10",
    support: "accepted",
    summary: "Connections accepted in one turn of the event loop.",
  },
  {
    name: "max-new-tls-connections-per-cycle",
    type: integer(1, 1000),
    default: "1",
    support: "accepted",
    summary: "TLS connections accepted in one turn of the event loop.",
  },
  {
    name: "protected-mode",
    type: yesNo,
    default: "yes",
    summary: "Refuses clients from other hosts while there is no password.",
  },
  {
    name: "socket-mark-id",
    type: integer(0, UINT_MAX),
    default: "0",
    set: "fixed",
    support: "default",
    summary: "Mark of the listening sockets for the system's packet filter.",
  },
  {
    name: "client-output-buffer-limit",
    type: outputBufferLimits,
    default: "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60",
    summary:
      "Output buffer limits for each class of client. A client that exceeds them is disconnected.",
  },
  {
    name: "client-query-buffer-limit",
    type: memory(1024 * 1024, INT64_MAX),
    default: "1073741824",
    summary:
      "Size limit of one argument, or of the commands queued during CLIENT PAUSE. A client that exceeds it is disconnected.",
  },
  {
    name: "proto-max-bulk-len",
    type: memory(1024 * 1024, INT64_MAX),
    default: "536870912",
    summary: "Longest argument of a request, and longest string.",
  },
  {
    name: "maxmemory-clients",
    type: memoryOrPercent(),
    default: "0",
    summary: "Memory of all clients beyond which the largest are disconnected; 0 is no limit.",
  },
  {
    name: "client-default-resp",
    type: integer(2, 3),
    default: "2",
    set: "fixed",
    support: "default",
    hidden: true,
    summary: "Protocol of a client that has not said HELLO. For tests.",
  },
  {
    name: "req-res-logfile",
    type: optionalText,
    default: "",
    set: "fixed",
    support: "default",
    hidden: true,
    summary: "File for all requests and replies. For tests.",
  },
];

export const TLS: readonly DirectiveSpec[] = [
  {
    name: "http-allow-origin",
    type: optionalText,
    default: "",
    set: "live",
    summary: "Origins whose web pages may use http-port, separated by spaces; * is any.",
  },
  {
    name: "http-page-token",
    type: optionalText,
    default: "",
    set: "live",
    sensitive: true,
    summary: "Token that a page of an unnamed origin must send while there is no password.",
  },
  {
    name: "http-tls-port",
    type: integer(0, PORT_MAX),
    default: "0",
    set: "fixed",
    summary: "Like http-port, with TLS; 0 listens on none.",
  },
  {
    name: "tls-port",
    type: integer(0, PORT_MAX),
    default: "0",
    summary: "TCP port for TLS; 0 listens on none.",
  },
  {
    name: "tls-session-cache-size",
    type: integer(0, INT_MAX),
    default: "20480",
    support: "accepted",
    summary: "TLS sessions kept for resumption; here clients keep them, as tickets.",
  },
  {
    name: "tls-session-cache-timeout",
    type: integer(0, INT_MAX),
    default: "300",
    summary: "Seconds a TLS session is kept.",
  },
  {
    name: "tls-auto-reload-interval",
    type: integer(0, INT_MAX),
    default: "0",
    summary: "Seconds after which certificates and keys are read again; 0 for never.",
  },
  {
    name: "tls-session-caching",
    type: yesNo,
    default: "yes",
    summary: "Keeps TLS sessions for resumption.",
  },
  {
    name: "tls-cluster",
    type: yesNo,
    default: "no",
    summary: "TLS on the cluster bus.",
  },
  {
    name: "tls-replication",
    type: yesNo,
    default: "no",
    summary: "TLS to the primary.",
  },
  {
    name: "tls-auth-clients-user",
    type: oneOf(["CN", "off"]),
    default: "off",
    summary:
      "With CN, a client is logged in as the user that the common name of its certificate names, " +
      "if that user exists and is on.",
  },
  {
    name: "tls-auth-clients",
    type: oneOf(["no", "yes", "optional"]),
    default: "yes",
    summary: "Whether TLS clients must show a certificate.",
  },
  {
    name: "tls-prefer-server-ciphers",
    type: yesNo,
    default: "no",
    summary: "Prefers the server's cipher order to the client's.",
  },
  ...(
    [
      ["tls-cert-file", "Certificate of the server."],
      ["tls-key-file", "Private key of the server."],
      ["tls-client-cert-file", "Certificate for connections that the server makes."],
      ["tls-client-key-file", "Private key for connections that the server makes."],
      ["tls-dh-params-file", "Diffie-Hellman parameters."],
      ["tls-ca-cert-file", "Certificates of the authorities that are trusted."],
      [
        "tls-ca-cert-dir",
        "Directory of the certificates that are trusted, named by openssl rehash.",
      ],
      ["tls-protocols", "Allowed TLS versions."],
      ["tls-ciphers", "Ciphers of TLS 1.2 and older."],
      ["tls-ciphersuites", "Cipher suites of TLS 1.3."],
    ] as const
  ).map(([name, summary]): DirectiveSpec => {
    return { name, type: optionalText, default: "", set: "live", support: "works", summary };
  }),
  {
    name: "tls-key-file-pass",
    type: optionalText,
    default: "",
    sensitive: true,
    summary: "Password of the server's private key.",
  },
  {
    name: "tls-client-key-file-pass",
    type: optionalText,
    default: "",
    sensitive: true,
    summary: "Password of the private key for connections that the server makes.",
  },
];

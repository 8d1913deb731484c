/** Certificates and keys as OpenSSL needs them. Node's TLS is loaded only where it is used. */

import type { SecureContext, SecureContextOptions, SecureVersion } from "node:tls";
import { fromBinary } from "../../../base/bytes.ts";
import { processWide } from "../../process/process-wide.ts";
import { readAuthorities, readDhParameters, readTlsFile } from "./tls-files.ts";

/** Paths are absolute, or empty. */
export type TlsIdentity = {
  readonly cert: string;
  readonly key: string;
  readonly password: string;
};

export type TlsSettings = {
  readonly server: TlsIdentity;
  readonly client: TlsIdentity;
  readonly caFile: string;
  readonly caFolder: string;
  readonly dhFile: string;
  /** Names separated by spaces. An empty string selects TLS 1.2 and 1.3. */
  readonly protocols: string;
  readonly ciphers: string;
  readonly suites: string;
  readonly prefersOwnCiphers: boolean;
  /** How long a session can be resumed; 0 disables resumption. */
  readonly sessionSeconds: number;
};

/** The settings, with the files read. Unlike contexts, they can go to another thread. */
export type TlsOptions = {
  readonly server: SecureContextOptions;
  readonly client: SecureContextOptions;
};

export type TlsContexts = {
  readonly server: SecureContext;
  readonly client: SecureContext;
  readonly options: TlsOptions;
};

const VERSIONS: readonly SecureVersion[] = ["TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"];
const SSL_OP_NO_TICKET = 0x4000;
/** OpenSSL's options that turn off each of VERSIONS. */
const SSL_OP_NO_VERSION: readonly number[] = [0x4000000, 0x10000000, 0x8000000, 0x20000000];

/** Reads the files. Returns the contexts, or an error. */
export function loadTls(settings: TlsSettings): TlsContexts | string {
  try {
    const common = commonOptions(settings);
    const optionsOf = ({ cert, key, password }: TlsIdentity): SecureContextOptions => ({
      ...common,
      cert: readTlsFile(cert),
      key: readTlsFile(key),
      passphrase: fromBinary(password),
    });
    const server = optionsOf(settings.server);
    const client = optionsOf(settings.client);
    const contexts = openTls({ server: { ...server, ticketKeys: ticketKeysOf(server) }, client });
    checkKey(settings.server, server);
    checkKey(settings.client, client);
    return contexts;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Creates the contexts. May throw OpenSSL's error the first time that these options are used. */
export function openTls(options: TlsOptions): TlsContexts {
  const { createSecureContext } = process.getBuiltinModule("node:tls");
  return {
    server: createSecureContext(options.server),
    client: createSecureContext(options.client),
    options,
  };
}

/**
 * The ticket keys are the same on all threads, so that a session can resume on any of them. A
 * resumed session skips the certificate check, so different authorities or settings must yield
 * different keys.
 */
function ticketKeysOf(options: SecureContextOptions): Buffer {
  const { createHmac } = process.getBuiltinModule("node:crypto");
  // SHA-384 gives the 48 bytes that OpenSSL takes.
  return createHmac("sha384", processWide().ticketSecret).update(JSON.stringify(options)).digest();
}

/** OpenSSL compares a key only with a certificate of the same algorithm. */
function checkKey(identity: TlsIdentity, { cert, key, passphrase }: SecureContextOptions): void {
  const { createPrivateKey, X509Certificate } = process.getBuiltinModule("node:crypto");
  const privateKey = createPrivateKey({ key: key as Buffer, passphrase });
  if (!new X509Certificate(cert as Buffer).checkPrivateKey(privateKey))
    throw new Error(`${identity.key} is not the key of ${identity.cert}`);
}

function commonOptions(settings: TlsSettings): SecureContextOptions {
  const { caFile, caFolder, dhFile, sessionSeconds } = settings;
  const names = new Set((settings.protocols || "TLSv1.2 TLSv1.3").toLowerCase().split(" "));
  const versions = VERSIONS.filter((version) => names.has(version.toLowerCase()));
  if (versions.length < names.size) throw new Error(`tls-protocols: some of ${VERSIONS.join(" ")}`);
  let secureOptions = sessionSeconds === 0 ? SSL_OP_NO_TICKET : 0;
  for (const [n, version] of VERSIONS.entries())
    if (!versions.includes(version)) secureOptions |= SSL_OP_NO_VERSION[n]!;
  return {
    // Never undefined, or Node would trust the public certificate authorities.
    ca: readAuthorities(caFile, caFolder),
    dhparam: dhFile === "" ? undefined : readDhParameters(dhFile),
    minVersion: versions[0],
    maxVersion: versions.at(-1),
    ciphers: cipherListOf(settings),
    honorCipherOrder: settings.prefersOwnCiphers,
    sessionIdContext: "zerohop",
    sessionTimeout: sessionSeconds,
    secureOptions,
  };
}

/**
 * Node takes the suites of TLS 1.3 and older ciphers in one list. It splits that at colons, and
 * takes each part that begins with `TLS_` for a suite.
 */
function cipherListOf({ ciphers, suites }: TlsSettings): string {
  const usual = process.getBuiltinModule("node:tls").DEFAULT_CIPHERS.split(":");
  const isSuite = (name: string): boolean => name.startsWith("TLS_");
  const newer = (suites === "" ? usual : suites.trim().split(/\s*:\s*/)).filter(isSuite);
  if (newer.length === 0 && suites !== "") throw new Error("tls-ciphersuites names no suite");
  // The standard names of older ciphers begin with `TLS_` too. OpenSSL also splits at spaces.
  const older = ciphers === "" ? usual.filter((name) => !isSuite(name)) : ciphers.split(":");
  return [...newer, ` ${older.join(" ")}`].join(":");
}

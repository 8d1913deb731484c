/** Certificates and keys as OpenSSL needs them. Node's TLS is loaded only where it is used. */

import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { SecureContext, SecureContextOptions, SecureVersion } from "node:tls";
import { processWide } from "../../process/process-wide.ts";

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

/** Reads the files. Returns the contexts, or an error. */
export function loadTls(settings: TlsSettings): TlsContexts | string {
  try {
    const common = commonOptions(settings);
    const optionsOf = ({ cert, key, password }: TlsIdentity): SecureContextOptions => ({
      ...common,
      cert: read(cert),
      key: read(key),
      passphrase: password,
    });
    const server = optionsOf(settings.server);
    return openTls({
      server: { ...server, ticketKeys: ticketKeysOf(server) },
      client: optionsOf(settings.client),
    });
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

function read(path: string): Buffer {
  return readFileSync(Buffer.from(path, "latin1"));
}

function commonOptions(settings: TlsSettings): SecureContextOptions {
  const { caFile, caFolder, ciphers, dhFile, sessionSeconds, suites } = settings;
  const names = new Set((settings.protocols || "TLSv1.2 TLSv1.3").toLowerCase().split(" "));
  const versions = VERSIONS.filter((version) => names.has(version.toLowerCase()));
  if (versions.length < names.size) throw new Error(`tls-protocols: some of ${VERSIONS.join(" ")}`);
  const inFolder = caFolder === "" ? [] : readdirSync(caFolder).map((name) => join(caFolder, name));
  const authorities = [caFile, ...inFolder.filter((path) => statSync(path).isFile())];
  // Node takes the suites of TLS 1.3 and older ciphers in one list.
  const usual = process.getBuiltinModule("node:tls").DEFAULT_CIPHERS.split(":");
  const usualOf = (isSuite: boolean): string =>
    usual.filter((name) => name.startsWith("TLS_") === isSuite).join(":");
  return {
    // Never undefined, or Node would trust the public certificate authorities.
    ca: authorities.filter((path) => path !== "").map(read),
    dhparam: dhFile === "" ? undefined : read(dhFile),
    minVersion: versions[0],
    maxVersion: versions.at(-1),
    ciphers: `${suites || usualOf(true)}:${ciphers || usualOf(false)}`,
    honorCipherOrder: settings.prefersOwnCiphers,
    sessionIdContext: "zerohop",
    sessionTimeout: sessionSeconds,
    secureOptions: sessionSeconds === 0 ? SSL_OP_NO_TICKET : 0,
  };
}

/**
 * Reads the files of TLS as OpenSSL does. Node skips what it cannot parse in them, and the server
 * would then refuse every client. These functions throw instead. Paths are binary strings.
 */
import { existsSync, readdirSync, readFileSync } from "node:fs";

/** A block without an end runs to the end of the file, and fails to parse. */
const CERTIFICATES =
  /^-----BEGIN ((?:X509 |TRUSTED )?CERTIFICATE)-----.*?(?:-----END \1-----|(?!.))/gms;
const DH_PARAMETERS = /-----BEGIN ((?:X9\.42 )?DH PARAMETERS)-----.+-----END \1-----/s;
/** The names that `openssl rehash` gives to certificates. OpenSSL looks up no others. */
const HASHED_NAME = /^[0-9a-f]{8}\.\d+$/;

function bytesOf(path: string): Buffer {
  return Buffer.from(path, "latin1");
}

export function readTlsFile(path: string): Buffer {
  return readFileSync(bytesOf(path));
}

function certificatesIn(path: string): string[] {
  const { X509Certificate } = process.getBuiltinModule("node:crypto");
  // The decoder drops a byte order mark.
  const blocks = new TextDecoder().decode(readTlsFile(path)).match(CERTIFICATES);
  if (blocks === null) throw new Error(`${path} has no certificate in PEM format`);
  for (const [n, block] of blocks.entries()) {
    try {
      new X509Certificate(block);
    } catch {
      throw new Error(`certificate ${n + 1} of ${path} is damaged`);
    }
  }
  return blocks;
}

/** The certificates of a file and of a folder, each once. Either path may be empty. */
export function readAuthorities(file: string, folder: string): string[] {
  const hashed = (folder === "" ? [] : readdirSync(bytesOf(folder)))
    .filter((name) => HASHED_NAME.test(name))
    .map((name) => `${folder}/${name}`)
    .filter((path) => existsSync(bytesOf(path)));
  if (file === "" && folder !== "" && hashed.length === 0)
    throw new Error(`${folder} has no certificate with a hashed name: run openssl rehash on it`);
  return [...new Set((file === "" ? hashed : [file, ...hashed]).flatMap(certificatesIn))];
}

export function readDhParameters(path: string): Buffer {
  const bytes = readTlsFile(path);
  if (!DH_PARAMETERS.test(bytes.toString("latin1")))
    throw new Error(`${path} has no Diffie-Hellman parameters in PEM format`);
  return bytes;
}

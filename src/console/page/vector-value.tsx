/**
 * Vectors as numbers: those of a JSON array, and binary values in a format of the visitor's choice.
 */
import { useMemo, useState } from "preact/hooks";
import { counted } from "../../tool/wording.ts";
import type { Binary } from "../picture.ts";
import { formatsFor, numbersOf } from "../vector-text.ts";
import { Button } from "./parts.tsx";

const PREVIEW = 6;
const BYTES = "bytes";

export function preview(numbers: readonly (string | number)[]): string {
  return numbers.slice(0, PREVIEW).join(", ") + (numbers.length > PREVIEW ? ", …" : "");
}

/** `escaped` is the value as text with escapes. */
export function BinaryValue(props: { name: string; binary: Binary; escaped: string }) {
  const { base64 } = props.binary;
  const bytes = useMemo(() => Uint8Array.from(atob(base64), (one) => one.charCodeAt(0)), [base64]);
  const [format, choose] = useState(props.binary.format ?? BYTES);
  const [isWhole, setWhole] = useState(false);
  const numbers = useMemo(
    () => (format === BYTES ? null : numbersOf(bytes, format)),
    [bytes, format],
  );
  return (
    <div class="vector">
      <p class="name">
        <select
          aria-label={`Format of ${props.name}`}
          value={format}
          onChange={(event) => choose(event.currentTarget.value)}
        >
          {[BYTES, ...formatsFor(bytes.length)].map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
        <small>{numbers ? counted(numbers.length, "number") : counted(bytes.length, "byte")}</small>
        {numbers && numbers.length > PREVIEW && (
          <Button onClick={() => setWhole(!isWhole)}>{isWhole ? "Show fewer" : "Show all"}</Button>
        )}
      </p>
      <pre>
        {numbers === null ? props.escaped : isWhole ? numbers.join(", ") : preview(numbers)}
      </pre>
    </div>
  );
}

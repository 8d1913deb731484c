/** The cjson library. Each instance has its own settings. */

import { fail, failArgument } from "../errors.ts";
import { toText } from "../operate.ts";
import type { LuaTable, LuaValue } from "../table.ts";
import { integerArgument, textArgument } from "./arguments.ts";
import { JsonReader } from "./json-read.ts";
import { defaultSettings, JSON_NULL, type JsonSettings } from "./json-settings.ts";
import { JsonWriter } from "./json-write.ts";
import { libraryTable } from "./library.ts";

const INT32_MAX = 0x7fffffff;

type NumberSetting = "sparseRatio" | "sparseSafe" | "encodeDepth" | "decodeDepth" | "precision";
type SwitchSetting = "convertSparse" | "keepBuffer" | "decodeInvalidNumbers" | "marksArrays";

/** Builds the library. Its functions call `settings` each time they run. */
export function jsonLibrary(settings: () => JsonSettings, omitted: Omitted = {}): LuaTable {
  const numberSetting =
    (name: NumberSetting, min: number, max: number) =>
    (...values: LuaValue[]): number => {
      checkCount(values, 1);
      return setNumber(settings(), name, values[0], 1, min, max);
    };
  const switchSetting =
    (name: SwitchSetting) =>
    (...values: LuaValue[]): boolean => {
      checkCount(values, 1);
      return setSwitch(settings(), name, values[0]);
    };
  return libraryTable({
    one: {
      decode(...values) {
        if (values.length !== 1) failArgument(1, "expected 1 argument");
        const text = textArgument(values[0], 1);
        if (text.length >= 2 && (text[0] === "\0" || text[1] === "\0")) {
          fail("JSON parser does not support UTF-16 or UTF-32");
        }
        return new JsonReader(text, settings()).read();
      },
      encode(...values) {
        if (values.length !== 1) failArgument(1, "expected 1 argument");
        return new JsonWriter(settings()).write(values[0]);
      },
      decode_array_with_array_mt: switchSetting("marksArrays"),
      decode_invalid_numbers: switchSetting("decodeInvalidNumbers"),
      decode_max_depth: numberSetting("decodeDepth", 1, INT32_MAX),
      encode_invalid_numbers(...values) {
        checkCount(values, 1);
        return setInvalidNumbers(settings(), values[0]);
      },
      encode_keep_buffer: switchSetting("keepBuffer"),
      encode_max_depth: numberSetting("encodeDepth", 1, INT32_MAX),
      encode_number_precision: numberSetting("precision", 1, 14),
      new: () => {
        const own = defaultSettings();
        return jsonLibrary(() => own, omitted);
      },
    },
    any: {
      encode_sparse_array(...values) {
        checkCount(values, 3);
        const own = settings();
        return [
          setSwitch(own, "convertSparse", values[0]),
          setNumber(own, "sparseRatio", values[1], 2, 0, INT32_MAX),
          setNumber(own, "sparseSafe", values[2], 3, 0, INT32_MAX),
        ];
      },
    },
    constants: { ...omitted, null: JSON_NULL, _NAME: "cjson", _VERSION: "2.1.0" },
  });
}

function checkCount(values: readonly LuaValue[], limit: number): void {
  if (values.length > limit) failArgument(limit + 1, "found too many arguments");
}

/** Updates a setting unless `value` is nil. Returns the current value. */
function setNumber(
  settings: JsonSettings,
  name: NumberSetting,
  value: LuaValue,
  n: number,
  min: number,
  max: number,
): number {
  if (value !== undefined) {
    const number = integerArgument(value, n) | 0;
    if (number < min || number > max) {
      failArgument(1, `expected integer between ${min} and ${max}`);
    }
    settings[name] = number;
  }
  return settings[name];
}

function setSwitch(settings: JsonSettings, name: SwitchSetting, value: LuaValue): boolean {
  if (value !== undefined) settings[name] = option(value, ["off", "on"]) === "on";
  return settings[name];
}

function setInvalidNumbers(settings: JsonSettings, value: LuaValue): LuaValue {
  if (value !== undefined) settings.invalidNumbers = option(value, ["off", "on", "null"]);
  const { invalidNumbers } = settings;
  return invalidNumbers === "null" ? "null" : invalidNumbers === "on";
}

/** One of the names; true and false stand for "on" and "off". */
function option<Name extends string>(value: LuaValue, names: readonly Name[]): Name {
  const text = typeof value === "boolean" ? (value ? "on" : "off") : toText(value);
  if (text === undefined) textArgument(value, 1);
  return names.find((name) => name === text) ?? failArgument(1, `invalid option '${text}'`);
}

/** Names to leave out of the library. */
export type Omitted = Readonly<Record<string, undefined>>;

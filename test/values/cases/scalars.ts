// Texts, numbers and booleans.
import { all, type Case, forms } from "../case.ts";

export const TEXT = forms("String", "str", "string");
export const INTEGER = forms("Integer", "int", "int64");
export const FLOAT = forms("Number", "float", "float64");
const BOOLEAN = forms("Boolean", "bool", "bool");
const OPTIONAL = forms("z.number().nullable()", "int | None", "*int64");
const SIZE = forms('z.enum(["small", "large"])', "Size", "string");
const TRUE = forms("true", "True", "true");
const NULL = forms("null", "None", "nil");

/** A value of one type, which the receiver takes for another. */
export const MISTAKEN = {
  arrives: {},
  outcome: "refused",
  except: { "state to Node": "unchecked" },
} as const;

export const SCALARS: readonly Case[] = [
  { name: "an empty text", type: TEXT, value: all('""') },
  { name: "a text with escapes", type: TEXT, value: all(String.raw`"é😀 \u0000\u2028<&>\"\\\n"`) },
  { name: "a text of many digits", type: TEXT, value: all('"12345678901234567891"') },
  {
    name: "half of a surrogate pair",
    type: TEXT,
    value: forms(String.raw`"a\ud83d"`, String.raw`"a\ud83d"`, null),
    except: {
      "to Go": "warns",
      "argument to Go": "refused",
      "state to Python": "refused",
      "from Python": "refused",
    },
  },
  {
    name: "a text that is no UTF-8",
    type: TEXT,
    value: { Go: String.raw`"a\xff"` },
    outcome: "refused",
  },
  {
    name: "bytes",
    type: forms("z.base64()", "bytes", "[]byte"),
    value: forms('"AP/+"', String.raw`b"\x00\xff\xfe"`, "[]byte{0, 255, 254}"),
  },
  {
    name: "a decimal",
    type: forms("String", "Decimal", "string"),
    value: forms('"19.90"', 'Decimal("19.90")', '"19.90"'),
  },
  {
    name: "an infinite decimal",
    type: forms("String", "Decimal", "string"),
    value: forms('"Infinity"', 'Decimal("Infinity")', '"Infinity"'),
  },
  {
    name: "a UUID",
    type: forms("z.uuid()", "UUID", "string"),
    value: {
      ...all('"0b9e4c1e-7d0a-4f55-8a43-5d1c2f6b7e90"'),
      Python: 'UUID("0b9e4c1e-7d0a-4f55-8a43-5d1c2f6b7e90")',
    },
  },
  { name: "a member of an enum", type: SIZE, value: forms('"large"', "Size.LARGE", '"large"') },
  {
    name: "an unknown member",
    type: TEXT,
    value: all('"huge"'),
    readAs: SIZE,
    ...MISTAKEN,
    arrives: { Go: '"huge"' },
    except: { "state to Node": "unchecked", "to Go": "same" },
  },
  {
    name: "an unknown member that the enum replaces",
    type: TEXT,
    value: all('"enterprise"'),
    readAs: { Python: "Plan" },
    arrives: { Python: "Plan.UNKNOWN" },
    outcome: "warns",
    field: /'enterprise'.*'unknown'/,
    ways: ["argument", "result", "replaced state"],
  },
  { name: "true", type: BOOLEAN, value: TRUE },
  { name: "null", type: OPTIONAL, value: NULL },
  { name: "zero in place of null", type: OPTIONAL, value: forms("0", "0", "pointerTo[int64](0)") },

  { name: "the lowest safe integer", type: INTEGER, value: all("-9007199254740991") },
  {
    name: "an integer that a float rounds",
    type: INTEGER,
    value: forms(null, "2**53 + 1", "1<<53 + 1"),
    except: { "to Node": "refused" },
  },
  {
    name: "the lowest int64",
    type: INTEGER,
    value: forms(null, "-(2**63)", "math.MinInt64"),
    except: { "to Node": "refused" },
  },
  {
    name: "the highest uint64",
    type: { ...INTEGER, Go: "uint64" },
    value: forms(null, "2**64 - 1", "math.MaxUint64"),
    except: { "to Node": "refused" },
  },
  {
    name: "an integer beyond 64 bits",
    type: INTEGER,
    value: { Python: "10**30 + 1" },
    outcome: "refused",
    except: { "to Python": "same" },
  },
  { name: "a bigint", type: { Node: "z.any()" }, value: { Node: "1n" }, outcome: "refused" },
  {
    name: "an integer beyond int32",
    type: INTEGER,
    value: all("2147483648"),
    readAs: { Go: "int32" },
    ...MISTAKEN,
  },
  {
    name: "a negative integer for a uint",
    type: INTEGER,
    value: all("-1"),
    readAs: { Go: "uint" },
    ...MISTAKEN,
  },

  { name: "a fraction", type: FLOAT, value: all("0.30000000000000004") },
  { name: "the highest float", type: FLOAT, value: all("1.7976931348623157e308") },
  { name: "the smallest float", type: FLOAT, value: all("5e-324") },
  { name: "a whole float of 21 digits", type: FLOAT, value: all("1.2345678901234567e20") },
  { name: "NaN", type: FLOAT, value: forms("NaN", "math.nan", "math.NaN()"), outcome: "refused" },
  {
    name: "infinity",
    type: FLOAT,
    value: forms("-Infinity", "-math.inf", "math.Inf(-1)"),
    outcome: "refused",
  },
  {
    name: "an integer for a float",
    type: INTEGER,
    value: all("3"),
    readAs: FLOAT,
    arrives: all("3.0"),
  },
  {
    name: "a whole float for an integer",
    type: FLOAT,
    value: all("3.0"),
    readAs: INTEGER,
    arrives: all("3"),
  },
  {
    name: "a fraction for an integer",
    type: FLOAT,
    value: all("1.5"),
    readAs: INTEGER,
    ...MISTAKEN,
  },
  {
    name: "a large integer for a float",
    type: INTEGER,
    value: forms(null, "2**53 + 1", "1<<53 + 1"),
    readAs: FLOAT,
    arrives: { Python: "2**53 + 1" },
    outcome: "refused",
    except: { "to Python": "same" },
  },
  {
    name: "a float64 for a float32",
    type: FLOAT,
    value: all("16777217.5"),
    readAs: { Go: "float32" },
    arrives: {},
    outcome: "warns",
  },

  { name: "a text for a number", type: TEXT, value: all('"5"'), readAs: INTEGER, ...MISTAKEN },
  { name: "a number for a text", type: INTEGER, value: all("5"), readAs: TEXT, ...MISTAKEN },
  { name: "a number for a boolean", type: INTEGER, value: all("1"), readAs: BOOLEAN, ...MISTAKEN },
  { name: "a boolean for a number", type: BOOLEAN, value: TRUE, readAs: INTEGER, ...MISTAKEN },
  {
    name: "null for a number",
    type: OPTIONAL,
    value: NULL,
    readAs: INTEGER,
    ...MISTAKEN,
  },
];

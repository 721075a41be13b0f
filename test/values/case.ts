// The form of a case. README.md explains it.

export const LANGUAGES = ["Node", "Python", "Go"] as const;
export type Language = (typeof LANGUAGES)[number];

/** In a "replaced state" the receiver's step also replaces the value by the one that it should see. */
export type Way = "argument" | "result" | "state" | "replaced state";

/** "unchecked": Node sees another value without a word, since a state has no type at run time. It stays stored. */
export type Outcome = "same" | "warns" | "refused" | "unchecked";

/** Source text in each language that has such a type or value. */
export type Forms = Readonly<Partial<Record<Language, string>>>;

type Ends = `from ${Language}` | `to ${Language}` | `from ${Language} to ${Language}`;
/** A "call" is an argument or a result. A "state" may also be replaced. */
export type Selector = Way | "call" | Ends | `${Way | "call"} ${Ends}`;

export interface Case {
  readonly name: string;
  readonly type: Forms;
  readonly value: Forms;
  /** The receiver's type. Default: `type`. */
  readonly readAs?: Forms;
  /** The value that the receiver must see, unless it is refused. Default: `value`. */
  readonly arrives?: Forms;
  /** Default: "same". */
  readonly outcome?: Outcome;
  /** The last match counts. */
  readonly except?: Readonly<Partial<Record<Selector, Outcome>>>;
  /** Each error and warning must match it. */
  readonly field?: RegExp;
  /** Default: all but "replaced state". */
  readonly ways?: readonly Way[];
}

/** One value on its way from one language to another. */
export interface Trip {
  readonly case: Case;
  /** The case's place in the table. */
  readonly number: number;
  readonly way: Way;
  readonly from: Language;
  readonly to: Language;
}

export function forms(Node: string | null, Python: string | null, Go: string | null): Forms {
  return Object.fromEntries(
    Object.entries({ Node, Python, Go }).filter(([, text]) => text !== null),
  );
}

/** The same text in all languages. */
export function all(text: string): Forms {
  return forms(text, text, text);
}

export function tripsOf(table: readonly Case[]): Trip[] {
  return table.flatMap((each, number) => {
    const { value, type, readAs = type, ways = ["argument", "result", "state"] as const } = each;
    const senders = LANGUAGES.filter((language) => language in value);
    const receivers = LANGUAGES.filter((language) => language in readAs);
    return ways.flatMap((way) =>
      senders.flatMap((from) => receivers.map((to) => ({ case: each, number, way, from, to }))),
    );
  });
}

export function expectedOutcome({
  case: { outcome = "same", except = {} },
  way,
  from,
  to,
}: Trip): Outcome {
  const ways = ["", `${way} `, way.endsWith("state") ? "state " : "call "];
  const ends = ["", `from ${from}`, `to ${to}`, `from ${from} to ${to}`];
  const selectors = ways.flatMap((start) => ends.map((end) => (start + end).trim()));
  return (
    Object.entries(except).findLast(([selector]) => selectors.includes(selector))?.[1] ?? outcome
  );
}

export function titleOf({ case: { name }, way, from, to }: Trip): string {
  return `${name}: ${way} from ${from} to ${to}`;
}

/** No value has this type. Its text appears in the type checker's error. */
export interface NotJson<Problem extends string> {
  readonly notJson: Problem;
}

/**
 * A type that `Value` fits only if JSON returns it as it is. Each other part becomes a `NotJson`. `any` and `unknown`
 * pass, and so does a class that has only public data. The step checks these at run time.
 */
export type PlainJson<Value> = unknown extends Value
  ? unknown
  : // biome-ignore lint/suspicious/noConfusingVoidType: a method may return nothing
    Value extends string | number | boolean | null | undefined | void
    ? Value
    : Value extends readonly unknown[]
      ? readonly PlainJson<Value[number]>[]
      : Value extends bigint | symbol
        ? NotJson<"a bigint or symbol is not JSON: use a number or a string">
        : Value extends Date
          ? NotJson<"a Date is not JSON: use its toISOString()">
          : Value extends ReadonlyMap<unknown, unknown> | ReadonlySet<unknown>
            ? NotJson<"a Map or Set is not JSON: use a Record or an array">
            : Value extends (...args: never) => unknown
              ? NotJson<"a function or a class with methods is not JSON: use plain data">
              : { [Name in keyof Value]: Value[Name] } extends Value
                ? { [Name in keyof Value]: PlainJson<Value[Name]> }
                : NotJson<"an instance of a class is not JSON: use plain data">;

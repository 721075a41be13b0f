/** The part of a [Standard Schema](https://standardschema.dev) that actors use. zod, valibot and ArkType have it. */
export interface ParameterSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/** The type of a parameter or the result of an actor's method: `String`, `Number`, `Integer`, `Boolean`, or a Standard Schema. */
export type ActorParameter =
  StringConstructor | NumberConstructor | BooleanConstructor | ParameterSchema;

/** The type of an argument or result before (`input`) or after (`output`) its check. */
export type ValueOf<Parameter, Side extends "input" | "output"> = Parameter extends ParameterSchema
  ? NonNullable<Parameter["~standard"]["types"]>[Side]
  : Parameter extends StringConstructor
    ? string
    : Parameter extends NumberConstructor
      ? number
      : boolean;

/** The arguments that a method gets. */
export type MethodArguments<Parameters extends readonly unknown[]> = {
  -readonly [Index in keyof Parameters]: ValueOf<Parameters[Index], "output">;
};

/** The arguments that a caller gives. It may omit the last ones, if their schemas accept undefined. */
export type CallArguments<Parameters extends readonly unknown[]> = Parameters extends readonly [
  ...infer Before,
  infer Last,
]
  ? undefined extends ValueOf<Last, "input">
    ? CallArguments<Before> | Inputs<Parameters>
    : Inputs<Parameters>
  : Inputs<Parameters>;

type Inputs<Parameters extends readonly unknown[]> = {
  -readonly [Index in keyof Parameters]: ValueOf<Parameters[Index], "input">;
};

import { PasswordMask } from "../runtime/passwords.ts";
import type { CliContext, Output } from "./context.ts";

/** The mask for the passwords in the command's arguments and variables. */
export function passwordMaskOf({ argv, environment }: CliContext): PasswordMask {
  const variables = Object.keys(environment).filter((name) => /^(HEDGEROW|OTEL)_/.test(name));
  return new PasswordMask([...argv, ...variables.map((name) => environment[name] ?? "")]);
}

/** An output for messages, which hides these passwords. Not for data. */
export function maskedOutput(output: Output, context: CliContext): Output {
  const mask = passwordMaskOf(context);
  // Inherits, since a copy would call `isTerminal`, which opens the stream.
  return Object.assign(Object.create(output) as Output, {
    write: (text: string) => output.write(mask.hide(text)),
  });
}

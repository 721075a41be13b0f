/** The names of the flags that are true. */
export function trueKeys(flags: Readonly<Record<string, boolean>>): string[] {
  return Object.keys(flags).filter((key) => flags[key]);
}

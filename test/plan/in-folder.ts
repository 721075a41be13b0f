/** The test files with these names in a folder of test/, in this order. */
export function inFolder(folder: string, ...names: string[]): string[] {
  return names.map((name) => `test/${folder}/${name}.test.ts`);
}

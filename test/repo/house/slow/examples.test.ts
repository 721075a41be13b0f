import { expect, test } from "bun:test";
import { join } from "node:path";
import ts from "@typescript/typescript6";

/** The folders of the library's declarations, and of the client's. */
const PACKAGE = join(import.meta.dir, "../../../../lib");
const CLIENT_PACKAGE = join(import.meta.dir, "../../../../clients/node/lib");
const OPTIONS: ts.CompilerOptions = {
  lib: ["lib.esnext.d.ts"],
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.Preserve,
  moduleDetection: ts.ModuleDetectionKind.Force,
  types: ["bun"],
  typeRoots: [join(import.meta.dir, "../../../../node_modules/@types")],
  strict: true,
  skipLibCheck: true,
};
/** The names that an example may use without declaring them. */
const GLOBALS = `
declare const node: import("hedgerow").Hedgerow;
declare const cluster: import("hedgerow").Cluster;
declare const connect: typeof import("hedgerow-client").connect;
declare const attach: typeof import("hedgerow-client").attach;
declare const attached: import("hedgerow-client").AttachedClient;
declare const store: import("hedgerow").SpillStore;
declare const connected: import("hedgerow-client").ConnectedClient;
declare const clientStore: import("hedgerow-client").ClientSpillStore;
declare const sharder: import("hedgerow").Sharder;
declare const client: import("hedgerow-client").HedgerowClient;
declare const createClient: typeof import("hedgerow-client").createClient;
declare const { Hedgerow, HedgerowError, jsonOf, memoryNetwork, shardKey, textOf }: typeof import("hedgerow");
declare const { actor, Integer, keyState, method, queuedCall, queueFunctionName }: typeof import("hedgerow");
declare const Counter: import("hedgerow").Actor<
  { count: number },
  { add: import("hedgerow").ActorMethod<{ count: number }, [typeof Integer], number> }
>;
declare const step: import("hedgerow").KeyStep;
declare const { maglev, multiprobe, rendezvous, ring, ringHash }: typeof import("hedgerow");
`;
/** Programs implement these types, and Hedgerow calls their methods. */
const IMPLEMENTED_BY_PROGRAMS = ["Logger"];

/** A function or method with the examples that an editor shows for it. */
interface Callable {
  readonly name: string;
  readonly examples: readonly string[];
}

/** Compiles texts, by their file names, as if they were files beside the package's declarations. */
function compile(texts: Readonly<Record<string, string>>): ts.Program {
  const files = new Map(Object.entries(texts).map(([name, text]) => [join(PACKAGE, name), text]));
  const host = ts.createCompilerHost(OPTIONS);
  host.readFile = (path) => files.get(path) ?? ts.sys.readFile(path);
  return ts.createProgram([...files.keys()], OPTIONS, host);
}

/** The functions that a module exports, and the public methods of its exported types. */
function callablesOf(module: string): Callable[] {
  const program = compile({ "module.ts": module });
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(join(PACKAGE, "module.ts")) as ts.SourceFile;
  const callable = (name: string, symbol: ts.Symbol): Callable => {
    const tags = symbol.getJsDocTags(checker).filter((tag) => tag.name === "example");
    return { name, examples: tags.map(({ text }) => ts.displayPartsToString(text)) };
  };
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(file) as ts.Symbol);
  return exported.flatMap((alias) => {
    if (IMPLEMENTED_BY_PROGRAMS.includes(alias.name)) return [];
    const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
    if (symbol.flags & ts.SymbolFlags.Function) return [callable(alias.name, symbol)];
    const members = checker.getDeclaredTypeOfSymbol(symbol).getProperties();
    if (symbol.flags & ts.SymbolFlags.Class)
      members.push(...checker.getTypeOfSymbol(symbol).getProperties());
    // The client's methods are properties of a mapped type.
    const methods = alias.name === "HedgerowClient" ? members : members.filter(isOwnPublicMethod);
    return methods.map((method) => callable(`${alias.name}.${method.name}`, method));
  });
}

function isOwnPublicMethod({ valueDeclaration: declaration }: ts.Symbol): boolean {
  if (declaration === undefined) return false;
  if (!ts.isMethodSignature(declaration) && !ts.isMethodDeclaration(declaration)) return false;
  const { fileName } = declaration.getSourceFile();
  return (
    (fileName.startsWith(PACKAGE) || fileName.startsWith(CLIENT_PACKAGE)) &&
    !ts.isComputedPropertyName(declaration.name) &&
    (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Private) === 0
  );
}

/** Matches a call of `Type.method` or of a function, also with type arguments. */
function callPattern(name: string): RegExp {
  return new RegExp(`${name.split(".").at(-1)}(<.*>)?\\(`);
}

/** A line for each callable without an example that calls it, and for each type error in an example. */
function problemsOf(callables: readonly Callable[]): string[] {
  const missing = callables
    .filter(({ name, examples }) => !callPattern(name).test(examples.join()))
    .map(({ name }) => `${name} has no example: add an @example that calls it, and generate again`);
  const examples = callables.flatMap(({ name, examples }) =>
    examples.map((text, i) => [`${name}-${i}.ts`, text] as const),
  );
  const program = compile({ "globals.d.ts": GLOBALS, ...Object.fromEntries(examples) });
  const errors = examples.flatMap(([name]) => {
    const file = program.getSourceFile(join(PACKAGE, name));
    return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)].map(
      ({ messageText }) => `${name}: ${ts.flattenDiagnosticMessageText(messageText, " ")}`,
    );
  });
  return [...missing, ...errors];
}

test("each function and method of the package has an example that passes the type check", () => {
  const callables = callablesOf('export * from "hedgerow"; export * from "hedgerow-client";');
  expect(callables.map(({ name }) => name)).toContainValues([
    "Hedgerow.start",
    "Hedgerow.put",
    "HeldLock.release",
    "SpillWriter.append",
    "createClient",
    "ConnectedClient.close",
    "HedgerowClient.spillWrite",
  ]);
  expect(problemsOf(callables)).toEqual([]);
}, 300_000);

test("control: a missing example, one of another method, and wrong types are found", () => {
  const callables = callablesOf(`export interface Sample {
    /** @example await node.put("key", "value"); */
    put(): void;
    /** No example. */
    watch(): void;
    /** @example await node.get("key"); */
    send(): void;
    /** @example await node.get(1); */
    get(): void;
    /** @example await client.keys({ suffix: "" }); */
    keys(): void;
    /** @example await Hedgerow.start({ store: 1 }); */
    start(): void;
  }`);
  expect(problemsOf(callables)).toEqual([
    expect.stringMatching(/^Sample.watch has no example/),
    expect.stringMatching(/^Sample.send has no example/),
    expect.stringMatching(/^Sample.get-0.ts: .*'number'/),
    expect.stringMatching(/^Sample.keys-0.ts: .*'suffix'/),
    expect.stringMatching(/^Sample.start-0.ts: .*'number'/),
  ]);
}, 300_000);

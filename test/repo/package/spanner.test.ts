import { expect, test } from "bun:test";
import { pack, Project, TIMEOUT_MS } from "./package-kit.ts";

const PROGRAM = `
import { Hedgerow } from "hedgerow";
async function main(store) {
  await using node = await Hedgerow.start({ store, address: "127.0.0.1:0", lease: "60s" });
  await node.put("key", "value");
  console.log((await node.get("key"))[0].value);
}
main(process.argv[2]).catch((error) => console.log(error.code, error.message));
`;
const SPANNER = "spanner:projects/project/instances/instance/databases/database";
const NOBODY = { SPANNER_EMULATOR_HOST: "127.0.0.1:1" };
const ADD_CLIENT = /^not_supported Cloud Spanner's client is not installed: run (bun add \S+)\n$/;

async function projectWith(...flags: string[]): Promise<Project> {
  const project = await Project.create();
  const file = await pack(project.folder);
  await project.run(process.execPath, "add", "--prefer-offline", ...flags, file);
  await project.write("program.ts", PROGRAM);
  return project;
}

/** Compiles the program. Returns the path of the binary. */
async function compile(project: Project, ...flags: string[]): Promise<string> {
  const command = [process.execPath, "build", "--compile", "--outfile", "program", ...flags];
  await project.run(...command, "program.ts");
  return "./program";
}

test(
  "a compiled program includes Spanner's client",
  async () => {
    const project = await projectWith();
    const program = await compile(project, "--minify", "--bytecode");
    expect(await project.run(program, "sqlite:a.db")).toBe("value\n");
    expect((await project.try([program, SPANNER], NOBODY)).said).toContain("cannot be reached");
  },
  TIMEOUT_MS,
);

test(
  "without optional dependencies only Spanner fails, and the error has the command to add it",
  async () => {
    const project = await projectWith("--omit=optional");
    const source = [process.execPath, "program.ts"];
    expect(await project.run(...source, "sqlite:a.db")).toBe("value\n");
    const program = await compile(project);
    expect(await project.run(program, "sqlite:b.db")).toBe("value\n");
    expect((await project.try([program, SPANNER])).said).toMatch(ADD_CLIENT);

    const { said } = await project.try([...source, SPANNER]);
    const [, , ...words] = ADD_CLIENT.exec(said)?.[1]?.split(" ") ?? [];
    await project.run(process.execPath, "add", "--prefer-offline", ...words);
    expect((await project.try([...source, SPANNER], NOBODY)).said).toContain("cannot be reached");
  },
  TIMEOUT_MS,
);

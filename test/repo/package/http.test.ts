import { expect, test } from "bun:test";
import { pack, Project, TIMEOUT_MS } from "./package-kit.ts";

/** Prints the status of the page, of a script, and of a call. */
const PROGRAM = `
import { Hedgerow } from "hedgerow";
async function main() {
  await using node = await Hedgerow.start({ address: "127.0.0.1:0", http: "127.0.0.1:0", lease: "60s" });
  const page = await fetch(node.httpUrl, { headers: { accept: "text/html" } });
  const script = await fetch(node.httpUrl + "/dashboard/main.ts");
  const put = await fetch(node.httpUrl + "/put", { method: "POST", body: "key value" });
  console.log(page.status, (await script.text()).includes("hashchange"), put.status);
}
main();
`;

test(
  "the option http works from the installed package, and in a compiled program",
  async () => {
    const project = await Project.create();
    const file = await pack(project.folder);
    await project.run(process.execPath, "add", "--prefer-offline", "--omit=optional", file);
    await project.write("program.ts", PROGRAM);
    expect(await project.run(process.execPath, "program.ts")).toBe("200 true 200\n");
    const flags = ["--compile", "--minify", "--bytecode", "--outfile", "program"];
    await project.run(process.execPath, "build", ...flags, "program.ts");
    await project.run("rm", "-r", "node_modules");
    expect(await project.run("./program")).toBe("200 true 200\n");
  },
  TIMEOUT_MS,
);

import { expect, test } from "bun:test";
import { join } from "node:path";
import { temporaryFolder } from "../../kit/at-end.ts";

const script = join(import.meta.dir, "../../../bench/run.ts");

/** Runs the benchmarks as a user does, on a machine that has nothing installed. */
async function bench(...args: string[]) {
  const child = Bun.spawn([process.execPath, script, ...args], {
    env: { PATH: "/nowhere" },
    stdout: "pipe",
    stderr: "pipe",
  });
  const [stdout, stderr, code] = await Promise.all([
    new Response(child.stdout).text(),
    new Response(child.stderr).text(),
    child.exited,
  ]);
  return { stdout, stderr: stderr.trim(), code };
}

test("without a name the benchmarks and their databases are listed", async () => {
  const { stdout, code } = await bench();
  expect(code).toBe(0);
  expect(stdout).toMatch(/^put .*\(also --store postgres, spanner\)$/m);
  expect(stdout).toMatch(/^send .*reaches$/m);
});

test("a benchmark that the store does not support is rejected, and the supported ones are listed", async () => {
  expect(await bench("put", "send", "--store", "spanner")).toMatchObject({
    code: 1,
    stderr: "send has no --store spanner: there are put, get, failover",
  });
  expect(await bench("puts")).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/^no benchmark puts: there are put, get, /),
  });
  expect(await bench("put", "--store", "redis")).toMatchObject({
    code: 1,
    stderr: "--store redis: give sqlite, postgres or spanner",
  });
});

test("without the Spanner emulator nothing is measured, and the table says why", async () => {
  const { stdout, code } = await bench("put", "get", "--store", "spanner", "--rounds", "1");
  expect(code).toBe(0);
  expect(stdout).toMatch(/^ours, from a follower .*not measured: there is no gcloud/m);
  expect(stdout).toMatch(/target .*at least 0.8 of bare strong read: not measured/);
});

test("several --case select the cases that match all, and --with adds a contender", async () => {
  const cases = ["--case", "Go", "--case", "put|get", "--case", "64 callers"];
  const { stdout, code } = await bench(
    "client",
    "--store",
    "postgres",
    ...cases,
    "--with",
    "generated",
  );
  expect(code).toBe(0);
  expect(stdout.match(/^\S.*(?= +calls\/s)/gm)?.map((title) => title.trim())).toEqual([
    "Go, put, 64 callers",
    "Go, get, 64 callers",
  ]);
  expect(stdout).toMatch(/^etcd .*not measured: etcd 3.6 is built from source: install Go/m);
  expect(stdout).toMatch(/^generated /m);
  expect(stdout).not.toMatch(/^91c23cb3 /m);
});

test("--against leaves Hedgerow and the named contender", async () => {
  const cases = ["--case", "Go, put, 640 callers"];
  const { stdout } = await bench("client", ...cases, "--against", "generated", "--keep-servers");
  expect(stdout.match(/^\S.*?(?= +(ours|peer) +not measured)/gm)).toEqual(["ours", "generated"]);
});

test("without its programs the benchmark network measures nothing, and names the first that is missing", async () => {
  const { stdout, code } = await bench("network");
  expect(code).toBe(0);
  expect(stdout).toMatch(/^ours +ours +not measured: .*is not installed/m);
  expect(stdout).toMatch(/target .*at least 0.45 of ours, locks: not measured/);
  expect(stdout).not.toMatch(/, (met|MISSED)$/m);
});

test("an unknown optional contender is rejected, and the known ones are listed", async () => {
  expect(await bench("client", "--with", "redis")).toMatchObject({
    code: 1,
    stderr: "--with redis: there are 18001a7e6, generated",
  });
});

test("--picture is refused before the run if the benchmark draws none, or runs beside another", async () => {
  const file = join(await temporaryFolder(), "picture.svg");
  for (const names of [["put"], ["client", "put"]]) {
    expect(await bench(...names, "--picture", file)).toEqual({
      code: 1,
      stdout: "",
      stderr: "--picture: only the benchmark client draws one: run it alone",
    });
  }
});

test("without a ratio to etcd, --picture fails and keeps the previous picture", async () => {
  const file = join(await temporaryFolder(), "picture.svg");
  await Bun.write(file, "previous");
  expect(await bench("client", "--case", "Go, put, 1 caller", "--picture", file)).toMatchObject({
    code: 1,
    stderr: "--picture: no case was measured beside etcd: run cases of Go or Node",
  });
  expect(await Bun.file(file).text()).toBe("previous");
});

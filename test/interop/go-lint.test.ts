// The linters of all Go code. They use all cores on a cold cache, so they do not run beside tests in real time.
import { expect, test } from "bun:test";
import { join } from "node:path";
import { $ } from "bun";
import { GO_CLIENT, run } from "./go-kit.ts";

const ROOT = join(import.meta.dir, "../..");
/** The first run compiles Go's standard library and etcd's client. */
const TIMEOUT_MS = 600_000;

test(
  "gofmt, go vet, staticcheck and go mod tidy find nothing",
  async () => {
    expect(
      await $`gofmt -l ${GO_CLIENT} ${import.meta.dir}/attach-trial ${import.meta.dir}/client-trial ${import.meta.dir}/update-trial ${import.meta.dir}/go/default-zone.go ${ROOT}/bench`.text(),
    ).toBe("");
    for (const module of [GO_CLIENT, join(ROOT, "bench/contenders/on-go")]) {
      run(["go", "vet", "./..."], module);
      run(["go", "run", "honnef.co/go/tools/cmd/staticcheck@v0.8.2", "./..."], module);
      run(["go", "mod", "tidy", "-diff"], module);
    }
  },
  TIMEOUT_MS,
);

import type { BunPlatform } from "../../src/launcher/pinned-bun.ts";

export interface Target {
  readonly platform: BunPlatform;
  /** Platform tags of the wheel. They name the oldest glibc or macOS on which Bun runs. */
  readonly wheelTags: readonly string[];
}

export const TARGETS: readonly Target[] = [
  { platform: "linux-x64", wheelTags: ["manylinux_2_17_x86_64", "manylinux2014_x86_64"] },
  { platform: "linux-arm64", wheelTags: ["manylinux_2_17_aarch64", "manylinux2014_aarch64"] },
  { platform: "darwin-arm64", wheelTags: ["macosx_13_0_arm64"] },
];

/** The Bun that the command fetches, and that the binaries of a release contain. A test compares the pins with bun.lock. */
export const PINNED_BUN = {
  version: "1.5.0",
  /** npm packages by Node's `platform-arch`. Those for Linux need glibc. */
  packages: {
    "darwin-arm64": {
      name: "@oven/bun-darwin-aarch64",
      integrity:
        "sha512-4TxAYZCfVYcbjWLSCJQHnSHy6MO+XcVeyntguKYiUZfuYsQAVb3M0urLb4e6GkUosL6r3hfbZUwvjKTiG3uNNQ==",
    },
    "darwin-x64": {
      name: "@oven/bun-darwin-x64",
      integrity:
        "sha512-89GflEv5byPV6J6z+Zxu0l6HOxoNp69bY1gDezNp9Cxjb1Oy+ZHf8+9XrOfEdPxgAItKGsQBzaJTGtHdFYEJRg==",
    },
    "linux-arm64": {
      name: "@oven/bun-linux-aarch64",
      integrity:
        "sha512-2wuCl4uzDRyEcce91YcO/znzgCJPHNQ4tWp8tA24hreFW0jVlOwochNZ4ikPQ7rLFuh13ZpnWj766m3JcrVYhQ==",
    },
    "linux-x64": {
      name: "@oven/bun-linux-x64",
      integrity:
        "sha512-D42dKQKqEJGGJ7ECSHkF8BV2M/nTP6ZJPr1p1ph3LHo79R4WPicLRDewd9O7yLRnExExNmr033YebWE8INHAPg==",
    },
  },
} as const;

export type BunPlatform = keyof typeof PINNED_BUN.packages;

export function isBunPlatform(platform: string): platform is BunPlatform {
  return Object.hasOwn(PINNED_BUN.packages, platform);
}

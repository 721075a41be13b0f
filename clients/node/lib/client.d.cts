// @ts-ignore
export * from "./client.js";

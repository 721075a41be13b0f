// @ts-ignore
export * from "./testing.js";

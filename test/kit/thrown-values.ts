/** Unusual values that a program's callback may throw: a description, and a function that creates the value. */
export const THROWN_VALUES: [what: string, create: () => unknown][] = [
  ["an Error whose message is an object", () => errorWith("message", { value: { field: "name" } })],
  ["an Error whose message is a number", () => errorWith("message", { value: 404 })],
  ["an Error whose message throws", () => errorWith("message", { get: fail })],
  ["an Error whose name throws", () => errorWith("name", { get: fail })],
  ["an Error whose cause throws", () => errorWith("cause", { get: fail })],
  ["an Error with half of a surrogate pair", () => new Error(`x${"😀".repeat(300)}`.slice(0, -1))],
  ["an object without a prototype", () => Object.create(null)],
  ["an object that contains itself", circular],
  ["a revoked proxy", revokedProxy],
  ["a symbol", () => Symbol("thrown")],
  ["undefined", () => undefined],
];

function errorWith(property: string, descriptor: PropertyDescriptor): Error {
  return Object.defineProperty(new Error("no luck"), property, descriptor);
}

function fail(): never {
  throw new Error("the getter has failed");
}

function circular(): object {
  const value: Record<string, unknown> = {};
  value.self = value;
  return value;
}

function revokedProxy(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

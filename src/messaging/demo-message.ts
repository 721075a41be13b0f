// A message or stream of a demo route, such as `/send`, has an id with this prefix. Its receiver needs no service.
const DEMO_ID_PREFIX = "hedgerow-demo-";

/** The bytes of a demo route's message, which gets such an id. */
export class DemoMessage extends Uint8Array {}

export function demoId(id: string): string {
  return DEMO_ID_PREFIX + id;
}

export function isDemoId(id: string): boolean {
  return id.startsWith(DEMO_ID_PREFIX);
}

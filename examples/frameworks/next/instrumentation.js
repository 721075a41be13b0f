// instrumentation.js: starts the background work.
export async function register() {
  // Called once when a server starts, and not by `next build`.
  if (process.env.NEXT_RUNTIME === "nodejs") await import("./background.js");
}

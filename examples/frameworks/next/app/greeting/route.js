// app/greeting/route.js: a route with a client of its own.
import { connect } from "hedgerow-client";

const cluster = connect("http://127.0.0.1:9090"); // makes no call; several routes can share it from a module

export async function GET() {
  const entry = await cluster.getEntry("greeting");
  return Response.json(entry?.value ?? "");
}

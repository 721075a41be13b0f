// The programs of `bench attach`: one service in each language, whose handler returns the message. Their arguments:
//
// - `attach URL TASKS`: attaches with `onKey` and that many `whileOwner` tasks. Prints `ready` when all tasks have begun.
// - `http PORT`: serves the callbacks of `--on-key`.
import { $ } from "bun";
import { installPythonClient } from "../../../test/kit/python.ts";
import {
  type BuildDriver,
  cached,
  goProgram,
  nodeProgram,
  pythonProgram,
} from "../client/client-drivers.ts";

export interface Service {
  readonly language: string;
  /** Name of the HTTP server. */
  readonly server: string;
  readonly build: BuildDriver;
  /** Installs the HTTP server, if the language has none of its own. */
  readonly installServer?: (root: string) => Promise<void>;
}

const PYTHON_SERVERS = [
  "click==8.5.1",
  "gunicorn==27.0.1",
  "h11==0.16.0",
  "httptools==0.9.0",
  "uvicorn==0.58.0",
];

const installPythonServers = cached(async (): Promise<void> => {
  const pip = [await installPythonClient(), "-m", "pip", "--disable-pip-version-check"];
  await $`${pip} install -q ${PYTHON_SERVERS}`;
});

export const SERVICES: readonly Service[] = [
  { language: "Go", server: "net/http", build: goProgram("service") },
  { language: "Node", server: "node:http", build: nodeProgram("service-node.ts") },
  {
    language: "Python with asyncio",
    server: "uvicorn",
    build: pythonProgram("service_python.py", "asyncio"),
    installServer: installPythonServers,
  },
  {
    language: "Python with threads",
    server: "gunicorn",
    build: pythonProgram("service_python.py", "threads"),
    installServer: installPythonServers,
  },
];

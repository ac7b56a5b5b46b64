// Reads the logs of a Kubernetes pod, which its node writes to `CONTAINER/ATTEMPT.log` in the CRI's format. The kubelet
// renames, compresses and deletes these files, so they are identified by inode and kept open.
import { closeSync, constants, fstatSync, openSync, readdirSync, type Stats } from "node:fs";
import { unless } from "../../expected-errors.ts";
import { Cursor, pathOfFd } from "../../volumes/uploads/cursor.ts";
import { statOutput } from "../output-file.ts";
import { POD_DELETED_FILES_MAX, POD_LOG_FILES_MAX } from "./limits.ts";
import { merge, readLines } from "./lines.ts";
import {
  type Attributes,
  gapUntil,
  type LogRecord,
  type Part,
  type Position,
  type Source,
  type SourceState,
} from "./model.ts";

const FILE_NAME = /^\d+\.log(\.\d{8}-\d{6})?$/;
const LINE = /^([\dT:-]{19})(?:\.(\d{1,9}))?(\S+) (stdout|stderr) \S+ /;
const OPEN_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

export function podSource({ sandbox, podLogs = "", resource, positions }: SourceState): Source {
  const files = new Map<string, { readonly fd: number; readonly resource: Attributes }>();

  function openNewFiles(cursor: Cursor): void {
    for (const container of list(cursor, podLogs))
      for (const { path, stats } of logFilesIn(cursor, `${podLogs}/${container}`)) {
        const id = `${stats.ino}-${stats.birthtimeMs}`;
        if (files.has(id) || files.size >= POD_LOG_FILES_MAX) continue;
        const fd = openSync(path, OPEN_FLAGS);
        files.set(id, { fd, resource: { ...resource, "k8s.container.name": container } });
        positions[id] ??= { offset: 0, size: 0 };
      }
  }

  function closeFile(id: string): void {
    const file = files.get(id);
    if (file !== undefined) closeSync(file.fd);
    files.delete(id);
  }

  function poll(): void {
    const cursor = unless(["ENOENT"], () => new Cursor(sandbox));
    try {
      if (cursor !== undefined) unless(["ENOENT", "ELOOP"], () => openNewFiles(cursor));
    } finally {
      cursor?.close();
    }
    let deleted = 0;
    for (const [id, position] of Object.entries(positions).reverse()) {
      const file = files.get(id);
      const { size, nlink } = file === undefined ? { ...position, nlink: 0 } : fstatSync(file.fd);
      position.size = Math.max(size, position.offset);
      if (nlink > 0) continue;
      const isSent = position.offset === position.size;
      if (isSent || ++deleted > POD_DELETED_FILES_MAX) closeFile(id);
      if (isSent) delete positions[id];
    }
  }

  function* readFile(id: string, position: Position, isFinal: boolean): Generator<Part> {
    const file = files.get(id);
    if (position.offset === position.size) return;
    if (file === undefined) return yield gapUntil(position, position.size);
    let { offset } = position;
    for (const { text, end } of readLines(file.fd, position, isFinal)) {
      yield { record: parseLine(text, file.resource), bytes: end - offset, position, next: { offset: end } };
      offset = end;
    }
  }

  return {
    poll,
    read(isFinal) {
      poll();
      const parts = Object.entries(positions).map(([id, position]) => readFile(id, position, isFinal));
      return merge(parts, ({ record: a }, { record: b }) =>
        a && b ? a.timeMs - b.timeMs || a.nanos - b.nanos : a ? 1 : -1,
      );
    },
    close: () => files.keys().forEach(closeFile),
  };
}

function list(cursor: Cursor, directory: string): readonly string[] {
  const fd = cursor.directory(directory);
  return fd === undefined ? [] : readdirSync(pathOfFd(fd)).slice(0, POD_LOG_FILES_MAX);
}

/** Oldest first. The paths are valid until the cursor leaves the directory. */
function logFilesIn(cursor: Cursor, directory: string): readonly { path: string; stats: Stats }[] {
  const files = list(cursor, directory).flatMap((name) => {
    const path = cursor.entry(`${directory}/${name}`) ?? "";
    const stats = FILE_NAME.test(name) ? statOutput(path) : undefined;
    return stats?.nlink === 1 ? { path, stats } : [];
  });
  return files.sort((a, b) => a.stats.mtimeMs - b.stats.mtimeMs);
}

/** Returns null for a damaged line, which a full disk can leave. */
function parseLine(line: string, resource: Attributes): LogRecord | null {
  const [prefix = "", seconds, fraction = "", zone, name] = LINE.exec(line) ?? [];
  const nanos = Number(fraction.padEnd(9, "0"));
  const timeMs = Date.parse(`${seconds}${zone}`) + Math.floor(nanos / 1e6);
  const stream = name === "stderr" ? name : "stdout";
  return timeMs >= 0
    ? { resource, stream, timeMs, nanos: nanos % 1e6, text: line.slice(prefix.length) }
    : null;
}

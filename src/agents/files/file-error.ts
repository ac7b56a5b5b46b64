// The expected failures of operations on a container's files, with their HTTP status.
import { getSystemErrorMap } from "node:util";

export class FileError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.name = "FileError";
    this.status = status;
  }
}

const STATUS_BY_CODE: Readonly<Record<string, number>> = { ENOENT: 404, ENOSPC: 507, EDQUOT: 507, EIO: 500 };

/** Names the container's path in a system error, whose own message has a path under /proc. */
export async function atPath<T>(path: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const { errno, syscall } = error as NodeJS.ErrnoException;
    const [code, text] = (syscall === undefined ? undefined : getSystemErrorMap().get(errno ?? 0)) ?? [];
    throw code === undefined ? error : new FileError(STATUS_BY_CODE[code] ?? 409, `${path}: ${text}`);
  }
}

/** The status tells a missing layer from a missing path. */
export function missingLayer(id: string): FileError {
  return new FileError(410, `the layer ${id} does not exist on this agent`);
}

// The file browser for a task's sandbox.
import { useQuery } from "@tanstack/react-query";
import { Link } from "../components/link.tsx";
import { Loading } from "../components/status.tsx";
import { formatBytes, formatDateTime } from "../format.ts";
import { useUiLocation } from "../navigation.ts";
import { DownloadLink } from "./download-link.tsx";
import { FileView, type FileViewProps } from "./file-view.tsx";
import { listFiles, readFile } from "./sandbox-api.ts";
import type { TaskLocation } from "./task-location.ts";

/** The URL parameter that holds the directory, relative to the sandbox. */
const DIR_PARAM = "folder";
const POLL_MS = 3_000;
/** A file is treated as binary if this many leading bytes contain a NUL. */
const SNIFF_BYTES = 4_096;

interface FilesProps {
  readonly taskLocation: TaskLocation;
  readonly isLive: boolean;
}

export function Files({ taskLocation: { agentId, sandbox }, isLive }: FilesProps) {
  const { page, query } = useUiLocation();
  const { file = "", [DIR_PARAM]: dir = "" } = query;
  const segments = dir === "" ? [] : dir.split("/");
  const path = [sandbox, dir, file].filter((part) => part !== "").join("/");
  return (
    <section className="files">
      <nav aria-label="Directory" className="breadcrumbs">
        <Link page={page} query={{ show: "files" }}>
          Sandbox
        </Link>
        {segments.map((segment, index) => {
          const ancestor = segments.slice(0, index + 1).join("/");
          return (
            <span key={ancestor}>
              <Link page={page} query={{ show: "files", [DIR_PARAM]: ancestor }}>
                {segment}
              </Link>
            </span>
          );
        })}
        {file !== "" && <span aria-current="page">{file}</span>}
      </nav>
      {file === "" ? (
        <DirListing agentId={agentId} path={path} dir={dir} isLive={isLive} />
      ) : (
        <FilePreview agentId={agentId} path={path} name={file} isLive={isLive} />
      )}
    </section>
  );
}

interface DirListingProps {
  readonly agentId: string;
  readonly path: string;
  /** `path`, relative to the sandbox. */
  readonly dir: string;
  readonly isLive: boolean;
}

function DirListing({ agentId, path, dir, isLive }: DirListingProps) {
  const { page } = useUiLocation();
  const { data: entries, error } = useQuery({
    queryKey: ["files", agentId, path, isLive],
    queryFn: () => listFiles(agentId, path),
    refetchInterval: isLive && POLL_MS,
  });
  if (entries === undefined || error !== null) return <Loading error={error?.message ?? null} />;
  if (entries.length === 0) return <p className="empty">This directory is empty.</p>;
  return (
    <div className="scroll">
      <table>
        <thead>
          <tr>
            <th scope="col">Name</th>
            <th scope="col" className="number">
              Size
            </th>
            <th scope="col">Modified</th>
            <th scope="col">
              <span className="visually-hidden">Download</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {entries.map(({ name, isDir, size, modifiedAt }) => {
            const subdir = dir === "" ? name : `${dir}/${name}`;
            const target = isDir ? { [DIR_PARAM]: subdir } : { [DIR_PARAM]: dir, file: name };
            return (
              <tr key={name}>
                <td>
                  <Link page={page} query={{ show: "files", ...target }}>
                    {isDir ? `${name}/` : name}
                  </Link>
                </td>
                <td className="number">{isDir ? "" : formatBytes(size)}</td>
                <td>{formatDateTime(modifiedAt)}</td>
                <td>
                  {!isDir && (
                    <DownloadLink agentId={agentId} path={`${path}/${name}`}>
                      Download<span className="visually-hidden"> {name}</span>
                    </DownloadLink>
                  )}
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function FilePreview(props: FileViewProps) {
  const { agentId, path, name } = props;
  const { data: isBinary = false } = useQuery({
    queryKey: ["is-binary", agentId, path],
    queryFn: async () => (await readFile(agentId, path, 0, SNIFF_BYTES)).bytes.includes(0),
  });
  if (!isBinary) return <FileView {...props} />;
  return (
    <p className="empty">
      {name} is a binary file.{" "}
      <DownloadLink agentId={agentId} path={path}>
        Download
      </DownloadLink>
    </p>
  );
}

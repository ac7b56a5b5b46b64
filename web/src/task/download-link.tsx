// A link that saves a sandbox file. The browser writes it to disk as it arrives.
import { useMutation } from "@tanstack/react-query";
import type { MouseEvent, ReactNode } from "react";
import { currentCredential } from "../api/credential.ts";
import { proxyRequest, proxyUrl } from "../api/proxy.ts";

interface DownloadLinkProps {
  readonly agentId: string;
  readonly path: string;
  readonly children: ReactNode;
}

export function DownloadLink({ agentId, path, children }: DownloadLinkProps) {
  const query = new URLSearchParams({ path });
  const { mutate, error } = useMutation({
    mutationFn: () => download(`agents/${agentId}/downloads?${query}`),
  });
  const start = (event: MouseEvent): void => {
    if (currentCredential() === null) return;
    event.preventDefault();
    mutate();
  };
  return (
    <>
      <a href={proxyUrl(`agents/${agentId}/files/download?${query}`)} download onClick={start}>
        {children}
      </a>
      {error !== null && (
        <span className="error cell-text" role="status">
          {" "}
          {error.message}
        </span>
      )}
    </>
  );
}

/** A link cannot carry the user's token, so the master holds the file under a single-use URL. */
async function download(startPath: string): Promise<void> {
  const { download: id } = await proxyRequest<{ download: string }>(startPath, "POST");
  Object.assign(document.createElement("a"), { href: `/tepui/v1/downloads/${id}`, download: "" }).click();
}

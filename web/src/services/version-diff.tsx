// Compares any two versions of a service; initially the current one with its predecessor.
import { useState } from "react";
import { Diff } from "../components/diff.tsx";
import { Loading } from "../components/status.tsx";
import { toYaml } from "../editor/to-yaml.ts";
import { formatTimestamp } from "../format.ts";
import { useDefinition } from "./definition-fields.ts";
import type { Service } from "./types.ts";

export function VersionDiff({ service: { id, version, versions } }: { readonly service: Service }) {
  const [selected, setSelected] = useState<{ readonly From?: string; readonly To?: string }>({});
  const all = versions.map((each) => each.version);
  // The time slider can move to a time at which a selected version did not exist.
  const to = all.find((each) => each === selected.To) ?? version;
  const from = all.find((each) => each === selected.From) ?? all[all.indexOf(to) + 1] ?? all[0] ?? to;
  const [before, after] = [useDefinition(id, from), useDefinition(id, to)];
  return (
    <>
      <div className="version-picker">
        <strong>Compare versions</strong>
        {Object.entries({ From: from, To: to }).map(([name, value]) => (
          <label key={name}>
            {name}
            <select
              value={value}
              onChange={(event) => setSelected({ ...selected, [name]: event.target.value })}
            >
              {all.map((each, index) => (
                <option key={each} value={each}>
                  v{all.length - index}, {formatTimestamp(Date.parse(each))}
                </option>
              ))}
            </select>
          </label>
        ))}
      </div>
      {before.data === null || after.data === null ? (
        <Loading error={before.error ?? after.error} />
      ) : (
        <Diff
          label="Changes between versions"
          before={toYaml(before.data.definition)}
          after={toYaml(after.data.definition)}
        />
      )}
    </>
  );
}

// Every field of the events, the state and the records is either on an allow-list or redacted on purpose. A new field fails
// this test: add it to src/host/bundle/redaction if it holds a name or a code, and to REDACTED if it holds free text.
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import ts from "typescript";
import { expect, it } from "vitest";
import { createProgram, exportsOf } from "../../../../scripts/docs/program.ts";
import { clusterRule } from "../../../../src/host/bundle/redaction/cluster.ts";
import { newPlaceholders } from "../../../../src/host/bundle/redaction/placeholders.ts";
import { layoutOf } from "../../../../src/host/bundle/redaction/records.ts";
import type { Rule } from "../../../../src/host/bundle/redaction/rules.ts";
import { assertDefined } from "../../../../src/kernel/assert.ts";
import { packValue } from "../../../../src/state/codec/packing.ts";
import { hasMarker, MARKER } from "../../../support/markers.ts";
import type { StoredTypes } from "./stored-types.ts";

const DEFINITIONS = `cmd args shell argv command.value env.* environment.* labels.* content uri uris destPath path executor
  parameters.value o`;

/** The ends of paths. */
const REDACTED: Readonly<Record<keyof StoredTypes, string>> = {
  cluster: `hash stamp streamId replacedStreamId changeId message error pruneError failure moveFailure drainFailure differences problem
    encryptionProblem location sealed sealedBefore command data publicKey unadopted action detail cluster.digest digests.digest
    image.config image.labels images.config images.labels condition.reason conditions.reason deleted
    secret.key secret.value secret.before secret.after config.monitors config.user`,
  marathon: `${DEFINITIONS} message lastFailureCause detail status held.*.reason lastDeployment.reason marathon.reason credential.principal credential.secret
    options.* mountFlags nodeStageSecret.* nodePublishSecret.* volumeContext.* ipAddress.groups`,
  jobs: `${DEFINITIONS} message description detail`,
  docker: `labels.* Labels.* Env Cmd Entrypoint Command Args Test Shell data digest key error output warnings rollback
    o options.* Options.* Config.* Sysctls.* Hostname WorkingDir Dir StopSignal Binds VolumesFrom Subpath Tmpfs.* tmpfs within
    CapAdd CapDrop CapabilityAdd CapabilityDrop GroupAdd Groups IpcMode PidMode SecurityOpt PathOnHost PathInContainer
    CgroupPermissions DeviceIDs Capabilities Dns DnsOptions DnsSearch Nameservers Search Options ExtraHosts Hosts hostGateway
    auxiliary.* AuxiliaryAddresses.* copies.subpath machine path real directory slot`,
  kubernetes: "labels.* uri sha256 ca cert key servers directory listed.reason",
};

const RULES: Readonly<Record<keyof StoredTypes, Rule | undefined>> = {
  cluster: clusterRule,
  marathon: layoutOf("marathon")?.get("spec")?.rule,
  jobs: layoutOf("jobs")?.get("job")?.rule,
  docker: layoutOf("docker")?.get("container")?.rule,
  kubernetes: layoutOf("kubernetes")?.get("cluster")?.rule,
};

/** Stores and Mesos' messages have their own tests. The allocator repeats other parts of the state. */
const SKIPPED = /\.(wire|cluster\.(stores|put|allocator)|kubernetes\.info|fences\.task\.statuses)$/;

const file = join(import.meta.dirname, "stored-types.ts");
const program = createProgram([file]);
const checker = program.getTypeChecker();
const root = checker.getDeclaredTypeOfSymbol(assertDefined(exportsOf(program, file)[0], "StoredTypes"));

/** A value in which only the field at `path` is set. */
interface Sample {
  readonly path: string;
  readonly value: unknown;
}

function samplesOf(type: ts.Type, path: string): readonly Sample[] {
  if (SKIPPED.test(path)) return [];
  if (type.isUnion()) return type.types.flatMap((each) => samplesOf(each, path));
  if (type.isStringLiteral()) return [{ path, value: type.value }];
  const is = (flags: number) =>
    (type.isIntersection() ? type.types : [type]).some((each) => each.flags & flags);
  if (is(ts.TypeFlags.StringLike)) return [{ path, value: MARKER }];
  if (is(ts.TypeFlags.NumberLike | ts.TypeFlags.BooleanLike | ts.TypeFlags.BigIntLike))
    return [{ path, value: 1 }];
  if (type.symbol?.name === "Uint8Array") return [{ path, value: Buffer.from(MARKER) }];
  return is(ts.TypeFlags.Object) ? samplesOfObject(type, path) : [];
}

function samplesOfObject(type: ts.Type, path: string): readonly Sample[] {
  const within = (inner: ts.Type | undefined, at: string, wrap: (value: unknown) => unknown) =>
    (inner === undefined ? [] : samplesOf(inner, at)).map((each) => ({ ...each, value: wrap(each.value) }));
  const [collection] = /(?<=^|Readonly)(Map|Set)$/.exec(type.symbol?.name ?? "") ?? [];
  if (collection !== undefined)
    return within(checker.getTypeArguments(type as ts.TypeReference).at(-1), path, (value) =>
      collection === "Map" ? new Map([["key", value]]) : new Set([value]),
    );
  if (checker.isArrayLikeType(type)) return within(type.getNumberIndexType(), path, (value) => [value]);
  const fields = type.getProperties().map((each) => [each.name, checker.getTypeOfSymbol(each)] as const);
  const constants = Object.fromEntries(
    fields.flatMap(([name, each]) => (each.isStringLiteral() ? [[name, each.value]] : [])),
  );
  return [
    // A user may choose a key that is on an allow-list.
    ...["name", "any"].flatMap((key) =>
      within(type.getStringIndexType(), `${path}.*`, (value) => ({ [key]: value })),
    ),
    ...fields.flatMap(([name, each]) =>
      within(each, `${path}.${name}`, (value) => ({ ...constants, [name]: value })),
    ),
  ];
}

it.each(Object.keys(RULES) as (keyof StoredTypes)[])("each field of %s is classified", (name) => {
  const samples = samplesOf(checker.getTypeOfSymbol(assertDefined(root.getProperty(name), name)), `.${name}`);
  const ends = REDACTED[name].split(/\s+/);
  const hide = newPlaceholders();
  const [leaked, lost] = [new Set<string>(), new Set<string>()];
  for (const { path, value } of samples) {
    const redacted = RULES[name]?.(value, hide, {});
    const isRedacted = ends.some((end) => path.endsWith(`.${end}`)) && hasMarker(packValue(value));
    if (isRedacted && hasMarker(packValue(redacted))) leaked.add(path);
    if (!isRedacted && !isDeepStrictEqual(redacted, value)) lost.add(path);
  }
  expect(samples.length).toBeGreaterThan(40);
  expect({ leaked: [...leaked], lost: [...lost] }).toEqual({ leaked: [], lost: [] });
});

it.each(Object.entries(RULES))("an unknown field of %s is redacted, whatever it contains", (_, rule) => {
  const inner = { name: MARKER, [MARKER]: [MARKER, Buffer.from(MARKER), new Map([[MARKER, MARKER]])] };
  expect(hasMarker(packValue(rule?.({ later: MARKER, nested: inner }, newPlaceholders(), {})))).toBe(false);
});

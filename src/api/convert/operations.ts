// Converts RESERVE, UNRESERVE, CREATE, DESTROY, GROW_VOLUME and SHRINK_VOLUME operations to and from the wire format.
import { add, type ConversionType, conversionsOf, type Resources } from "../../allocator/index.ts";
import { toMillis } from "../../allocator/resources/validate.ts";
import type { OfferOperation, ValueScalar, Resource as WireResource } from "../../contract/types.ts";
import { err, ok, type Result } from "../../kernel/result.ts";
import { NO_RESOURCES, type Resource } from "../../placement/resources/resources.ts";
import type { Conversion, ResizeType } from "../../state/commands.ts";
import type { FinishedOperation } from "../../state/model.ts";
import { ID_BYTES_MAX } from "../limits.ts";
import { allocationRoles, resourcesFromWire, resourcesToWire } from "./resources.ts";

export interface WireConversion {
  readonly type: ConversionType;
  readonly operationId: string | null;
  readonly resources: readonly WireResource[];
  readonly source: readonly WireResource[] | undefined;
}

/**
 * A validation error is stored in the result, and `decide` reports it.
 * @param role the only allocation role that the resources may name
 */
export function toConversion(wire: WireConversion, role: string | null): Conversion {
  const { type, operationId } = wire;
  const resources = resourcesFromWire(wire.resources);
  const source =
    wire.source === undefined || wire.source.length === 0 ? null : resourcesFromWire(wire.source);
  const otherRole = [...allocationRoles(wire.resources)].find((each) => each !== role);
  const invalid =
    (resources.ok ? null : resources.error) ??
    (source === null || source.ok ? null : source.error) ??
    (type === "CREATE" ? validateVolumeDirs(wire.resources) : null) ??
    (type === "RESERVE" ? validateReservations(wire.resources) : null) ??
    (otherRole === undefined ? null : `The resources are allocated to another role, '${otherRole}'`);
  return {
    kind: "convert",
    type,
    operationId,
    resources: resources.ok ? resources.value : NO_RESOURCES,
    source: source?.ok === true ? source.value : null,
    invalid,
  };
}

/** The role `*` means unreserved. */
function validateReservations(resources: readonly WireResource[]): string | null {
  const hasDefaultRole = resources.some(({ reservations = [] }) =>
    reservations.some(({ role }) => role === "*"),
  );
  return hasDefaultRole ? "Invalid reservation: role '*' cannot be reserved" : null;
}

/** A volume's role and id become directory names on its agent. */
function validateVolumeDirs(volumes: readonly WireResource[]): string | null {
  const names = volumes.flatMap(({ role = "", reservations = [], disk }) => [
    reservations.at(-1)?.role ?? role,
    disk?.persistence?.id ?? "",
  ]);
  const tooLong = names.find((name) => Buffer.byteLength(name) > ID_BYTES_MAX);
  if (tooLong === undefined) return null;
  return `A volume's role and id must not be greater than ${ID_BYTES_MAX} bytes (ID_BYTES_MAX): '${tooLong}'`;
}

export interface WireResize {
  readonly type: ResizeType;
  readonly operationId: string | null;
  readonly volume: WireResource;
  readonly addition?: WireResource;
  readonly subtract?: ValueScalar;
}

/**
 * A validation error is stored in the result, and `decide` reports it.
 * @param role the only allocation role that the resources may name
 */
export function toResizeConversion(wire: WireResize, role: string | null): Conversion {
  const { type, operationId, volume, addition } = wire;
  const resources = addition === undefined ? [volume] : [volume, addition];
  const otherRole = [...allocationRoles(resources)].find((each) => each !== role);
  const resized =
    otherRole === undefined
      ? resize(wire)
      : err(`The resources are allocated to another role, '${otherRole}'`);
  return {
    kind: "convert",
    type,
    operationId,
    resources: resized.ok ? resized.value.to : NO_RESOURCES,
    source: resized.ok ? resized.value.from : null,
    invalid: resized.ok ? null : resized.error,
  };
}

/** Returns the operation for GET_OPERATIONS, with the requested resources rather than the resulting ones. */
export function operationToWire(operation: FinishedOperation): OfferOperation {
  const { type, operationId, role, consumed, converted } = operation;
  const wire = (resources: Resources) => resourcesToWire(resources, "refined", role);
  const head = { type, id: { value: operationId } };
  switch (type) {
    case "RESERVE":
      return { ...head, reserve: { resources: wire(converted) } };
    case "UNRESERVE":
      return { ...head, unreserve: { resources: wire(consumed) } };
    case "CREATE":
      return { ...head, create: { volumes: wire(converted) } };
    case "DESTROY":
      return { ...head, destroy: { volumes: wire(consumed) } };
    default:
      return { ...head, ...resizeToWire(operation, wire) };
  }
}

function resizeToWire(
  { type, consumed, converted }: FinishedOperation,
  wire: (resources: Resources) => readonly WireResource[],
): Partial<OfferOperation> {
  const volumes = new Set(converted.map(({ meta }) => meta));
  const [volume] = wire(consumed.filter(({ meta }) => volumes.has(meta)));
  const [addition] = wire(consumed.filter(({ meta }) => !volumes.has(meta)));
  const freed = wire(converted).find(({ disk }) => disk?.persistence === undefined)?.scalar;
  if (volume === undefined) return {};
  if (type === "GROW_VOLUME") return addition === undefined ? {} : { grow_volume: { volume, addition } };
  return freed === undefined ? {} : { shrink_volume: { volume, subtract: freed } };
}

interface ResizedResources {
  readonly from: Resources;
  readonly to: Resources;
}

function resize({ type, volume, addition, subtract }: WireResize): Result<ResizedResources, string> {
  const before = parseScalar("volume", volume);
  if (!before.ok) return before;
  if (type === "SHRINK_VOLUME") return shrink(before.value, subtract?.value ?? 0);
  if (addition === undefined) return err("The 'addition' field is missing");
  const parsedAddition = parseScalar("addition", addition);
  return parsedAddition.ok ? grow(before.value, parsedAddition.value) : parsedAddition;
}

function grow(volume: Scalar, addition: Scalar): Result<ResizedResources, string> {
  if (underlyingDisk(volume).meta !== addition.meta || volume.name !== addition.name) {
    return err("Incompatible resources in the 'volume' and 'addition' fields");
  }
  const to = [withMillis(volume, volume.value.millis + addition.value.millis)];
  return ok({ from: add([volume], [addition]), to });
}

function shrink(volume: Scalar, units: number): Result<ResizedResources, string> {
  const subtractMillis = toMillis(units);
  if (!subtractMillis.ok) return err(`Invalid 'subtract': ${subtractMillis.error}`);
  if (subtractMillis.value === 0 || subtractMillis.value >= volume.value.millis) {
    return err("The size of 'subtract' must be greater than zero and less than that of the volume");
  }
  const to = [withMillis(volume, volume.value.millis - subtractMillis.value)];
  return ok({ from: [volume], to: add(to, [withMillis(underlyingDisk(volume), subtractMillis.value)]) });
}

type Scalar = Resource & { readonly value: { readonly kind: "scalar"; readonly millis: number } };

function parseScalar(field: string, resource: WireResource): Result<Scalar, string> {
  const parsed = resourcesFromWire([resource]);
  if (!parsed.ok) return err(`Invalid resource in the '${field}' field: ${parsed.error}`);
  const [only] = parsed.value;
  if (only?.value.kind !== "scalar") return err(`The '${field}' must be a scalar greater than zero`);
  return ok({ ...only, value: only.value });
}

/** Returns the plain disk resource that the volume was created from. */
function underlyingDisk(volume: Resource): Resource {
  return conversionsOf("DESTROY", [volume])[0]?.to ?? volume;
}

function withMillis(resource: Resource, millis: number): Resource {
  return { ...resource, value: { kind: "scalar", millis } };
}

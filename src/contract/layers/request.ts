// How a task requests a writable layer that outlives it. The request consists of Docker parameters.
import { LAYER_PARAMETER } from "../../kernel/declarations/persistent-layer.ts";
import type { Parameter } from "../types.ts";

export { LAYER_PARAMETER };
export const LAYER_EXISTS_PARAMETER = "tepui-layer-exists";
export const LAYER_ONLY_PARAMETER = "tepui-layer-only";
export const LAYER_ID = /^[A-Za-z0-9][\w.-]{0,127}$/;

export interface LayerRequest {
  /** Unique on the agent: up to 128 letters, digits, `_`, `.` and `-`. The first launch creates the layer. */
  readonly id: string;
  /** Fail the launch if the layer is missing, instead of creating it. */
  readonly mustExist?: boolean;
  /** Prepare the image, the layer and the volumes, and finish without running the command. */
  readonly isLayerOnly?: boolean;
}

/** Builds the entries for `DockerInfo.parameters`. */
export function layerParameters({ id, mustExist, isLayerOnly }: LayerRequest): readonly Parameter[] {
  return [
    { key: LAYER_PARAMETER, value: id },
    ...(mustExist === true ? [{ key: LAYER_EXISTS_PARAMETER, value: "true" }] : []),
    ...(isLayerOnly === true ? [{ key: LAYER_ONLY_PARAMETER, value: "true" }] : []),
  ];
}

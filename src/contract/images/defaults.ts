// The public images that Tepui runs unless the operator names others.

/** test/images/public-images.ts records what each must contain. */
export const DEFAULT_IMAGES = {
  traefik: "docker.io/library/traefik:v3.8.3",
  buildKit: "docker.io/moby/buildkit:v0.35.2",
  buildah: "quay.io/buildah/stable:v1.46.1",
  pause: "registry.k8s.io/pause:3.10.2",
  "metrics-server": "registry.k8s.io/metrics-server/metrics-server:v0.9.2",
} as const;

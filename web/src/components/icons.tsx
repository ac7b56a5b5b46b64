// Icons, each drawn as a single SVG path.
const PATHS = {
  overview: "M2.5 2.5h4.5v4.5h-4.5zM9 2.5h4.5v4.5H9zM2.5 9h4.5v4.5h-4.5zM9 9h4.5v4.5H9z",
  pending: "M8 2.2a5.8 5.8 0 1 0 0 11.6A5.8 5.8 0 0 0 8 2.2zM8 4.8V8l2.2 1.6",
  services: "M2.5 3h11v3.6h-11zM2.5 9.4h11V13h-11zM5 4.8h.01M5 11.2h.01",
  jobs: "M4.5 2.8v10.4l8-5.2z",
  tasks: "M2.5 4l1.2 1.2L6 2.9M2.5 8.4l1.2 1.2L6 7.3M2.5 12.8 3.7 14 6 11.7M8 4.2h5.5M8 8.6h5.5M8 13h5.5",
  frameworks: "M8 2 13.5 5v6L8 14l-5.5-3V5zM8 8v6M8 8 2.5 5M8 8l5.5-3",
  masters:
    "M8 2.2a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6zM3.5 10a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6zM12.5 10a1.8 1.8 0 1 0 0 3.6 1.8 1.8 0 0 0 0-3.6zM7 5.7 4.4 10.1M9 5.7l2.6 4.4M5.4 11.8h5.2",
  healthy: "M8 2.2a5.8 5.8 0 1 0 0 11.6A5.8 5.8 0 0 0 8 2.2zM5.5 8.2l1.8 1.8 3.2-3.6",
  warning: "M8 2.5 14 13H2zM8 6.5v3M8 11.3h.01",
  agents: "M2.5 3h11v7.5h-11zM5.5 13.5h5M8 10.5v3",
  maintenance:
    "M10.5 2.5a3.5 3.5 0 0 0-3.3 4.7L2.5 12l1.6 1.6 4.7-4.7a3.5 3.5 0 0 0 4.5-4.4L11.2 6.6 9.5 4.9l2.1-2.1",
  namespaces: "M2 4.5V12.5h12V5.5H7.5L6 3.5H2z",
  usage: "M2.5 2.5v11h11M5 10.5l2.5-4 2.5 2.5 3.5-5",
  roles: "M8 2.2v5.8l4.9 3.1M8 2.2a5.8 5.8 0 1 0 0 11.6A5.8 5.8 0 0 0 8 2.2z",
  offers: "M2.5 8.5 8.5 2.5h5v5l-6 6zM11 5h.01",
  timeline: "M4 2v12M4 4.5h.01M7 4.5h6.5M7 8h4.5M7 11.5h6.5",
  compare: "M2.5 5h10L10 2.5M13.5 11h-10L6 13.5",
  events: "M3 3.5h10M3 8h10M3 12.5h6",
  docker: "M2 7.5h12v5.5H2zM4.5 7.5V3h7v4.5M8 3v10",
  kubernetes: "M8 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8zM8 1.8v12.4M2.6 4.9l10.8 6.2M2.6 11.1l10.8-6.2",
  spark: "M8 2l1.6 4.4L14 8l-4.4 1.6L8 14 6.4 9.6 2 8l4.4-1.6z",
  volumes: "M3 4c0-2.2 10-2.2 10 0S3 6.2 3 4v8c0 2.2 10 2.2 10 0V4M3 8c0 2.2 10 2.2 10 0",
  networks: "M6 2.5h4v3H6zM2 10.5h4v3H2zM10 10.5h4v3h-4zM8 5.5V8M4 10.5V8h8v2.5",
  images: "M8 2.5 14 5.5 8 8.5 2 5.5zM2 8.2l6 3 6-3M2 10.9l6 3 6-3",
  preemptions: "M2.5 5h10M10 2.5 12.5 5 10 7.5M13.5 11h-10M6 8.5 3.5 11 6 13.5",
  key: "M5 8a2.8 2.8 0 1 0 0 5.6A2.8 2.8 0 0 0 5 8zM7 8.8 13.2 2.6M11 4.8l2.2 2.2",
  search: "M7 2.5a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM10.3 10.3l3.2 3.2",
  menu: "M2.5 4.5h11M2.5 8h11M2.5 11.5h11",
  copy: "M5.5 5.5h8v8h-8zM10.5 5.5v-3h-8v8h3",
  play: "M4.5 3l8 5-8 5z",
  pause: "M5.5 3v10M10.5 3v10",
  back: "M4.5 3v10M12 3 6.5 8l5.5 5z",
  forward: "M11.5 3v10M4 3l5.5 5L4 13z",
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg className="icon" viewBox="0 0 16 16" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

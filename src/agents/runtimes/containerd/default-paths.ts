// Default paths of containerd and CDI. They are in a separate file so that importing them does not load the gRPC
// client.

/** The socket path of the Debian package. */
export const DEFAULT_CONTAINERD_ADDRESS = "/run/containerd/containerd.sock";

/** containerd's default `config_path` for the hosts.toml files and certificates of registries. */
export const DEFAULT_HOSTS_DIR = "/etc/containerd/certs.d:/etc/docker/certs.d";

/** CDI spec directories. Later ones take precedence. */
export const DEFAULT_CDI_DIRS: readonly string[] = ["/etc/cdi", "/var/run/cdi"];

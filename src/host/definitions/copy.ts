// Moves the definitions of a file to another group, for `--name`. The copy has its own services, jobs, volumes and DNS names.
// What the file names but does not define stays shared, such as a secret or another application's service.
import { mapFields } from "../../frameworks/services/definitions/input/names.ts";
import { mapValues } from "../../frameworks/services/definitions/input/text-fields.ts";
import {
  absolutePath,
  hostNameOf,
  isWithin,
  parentOf,
  parentsOf,
  ROOT,
} from "../../frameworks/shared/definitions/paths.ts";
import { jobIdIn, pathOfJob } from "../../kernel/built-in/task-ids.ts";
import { isObject } from "../../kernel/is-object.ts";
import { withOwnSettings } from "./copy-settings.ts";
import { definedIds, isJob } from "./defined-ids.ts";
import { type DefinitionItem, type Fields, withPlace } from "./definition-files.ts";

const JOB_ID_FIELDS = ["id", "dependencies", "name", "parents"];
/** A name in these fields is not a DNS name of the cluster. */
const OTHER_NAME_FIELDS = new Set([...JOB_ID_FIELDS, "secrets", "secret", "image"]);

/** @param items with their names qualified @throws Error if the copy would share something with the original */
export function copyItems(items: readonly DefinitionItem[], group: string): readonly DefinitionItem[] {
  const copy = new Copy(items, group);
  if (copy.root === group) return items;
  return items.map((item) => ({ ...item, body: withPlace(item.place, () => copy.of(item)) }));
}

/** The innermost group that has all the services and jobs. */
export function rootOf(items: readonly DefinitionItem[]): string {
  const [first = ROOT, ...others] = items.flatMap((item) =>
    item.kind === "group" ? absolutePath(String(item.body.id ?? "")) : definedIds(item).map(parentOf),
  );
  return [first, ...parentsOf(first)].find((group) => others.every((each) => isWithin(each, group))) ?? ROOT;
}

class Copy {
  readonly root: string;
  readonly #group: string;
  readonly #services: readonly string[];
  readonly #jobs: readonly string[];
  readonly #renameHosts: (text: string) => string;

  constructor(items: readonly DefinitionItem[], group: string) {
    this.root = rootOf(items);
    this.#group = group;
    this.#services = items.filter((item) => !isJob(item)).flatMap(definedIds);
    this.#jobs = items.filter(isJob).flatMap(definedIds);
    this.#renameHosts = hostRenamer(this.#services, (path) => this.#moved(path));
  }

  of(item: DefinitionItem): Fields {
    if (isJob(item)) return this.#job(item);
    return item.kind === "group"
      ? this.#subgroup(item.body, ROOT, item)
      : this.#service(item.body, ROOT, item);
  }

  #job(item: DefinitionItem): Fields {
    const rename = (id: string) =>
      this.#jobs.includes(pathOfJob(id)) ? jobIdIn(this.#moved(pathOfJob(id))) : id;
    const copied = mapFields(this.#contents(item.body, definedIds(item).join(), item), JOB_ID_FIELDS, rename);
    if (isObject(item.body.run)) return this.#withTopGroup(copied);
    // Chronos' format has no labels. Without a container, a job resolves no short names.
    if (!isObject(item.body.container) || !isWithin(this.#group, this.root)) return copied;
    throw new Error(
      "the copy of a Chronos job could reach the original's services by their short names; define the job with id and run",
    );
  }

  #subgroup(body: Fields, base: string, item: DefinitionItem): Fields {
    const id = absolutePath(String(body.id ?? ""), base);
    const copyOf = (child: unknown, field: string): unknown => {
      if (!isObject(child)) return child;
      if (field === "groups") return this.#subgroup(child, id, item);
      // A response lists each pod as `{ spec }`.
      return this.#service(isObject(child.spec) ? child.spec : child, id, item);
    };
    const copied = mapValues(this.#withDependencies(body, id), (value, field) =>
      ["apps", "pods", "groups"].includes(field) && Array.isArray(value)
        ? value.map((child) => copyOf(child, field))
        : value,
    );
    return { ...copied, id: this.#moved(id) };
  }

  #service(body: Fields, base: string, item: DefinitionItem): Fields {
    if (typeof body.id !== "string") return body;
    const id = absolutePath(body.id, base);
    const copied = this.#withDependencies(this.#contents(body, id, item), base);
    return this.#withTopGroup({ ...copied, id: this.#moved(id) });
  }

  /** Until the copy's `db` has an address, that name would resolve in the parent group, to the original. */
  #withTopGroup(body: Fields): Fields {
    if (!isWithin(this.#group, this.root)) return body;
    return { ...body, labels: { ...(body.labels as Fields), TEPUI_TOP_GROUP: this.#group } };
  }

  #withDependencies(body: Fields, base: string): Fields {
    return mapFields(body, ["dependencies"], (name) => {
      const path = absolutePath(name, base);
      const isOwn = isWithin(path, this.root) && this.#services.some((each) => isWithin(each, path));
      return isOwn ? this.#moved(path) : path;
    });
  }

  #contents(body: Fields, path: string, { templates = new Map() }: DefinitionItem): Fields {
    const own = withOwnSettings(body, { volumePrefix: this.#volumePrefix(path), templates });
    return this.#withHostsRenamed(own) as Fields;
  }

  #withHostsRenamed(value: unknown): unknown {
    if (typeof value === "string") return this.#renameHosts(value);
    if (Array.isArray(value)) return value.map((each) => this.#withHostsRenamed(each));
    if (!isObject(value)) return value;
    return mapValues(value, (each, field) =>
      OTHER_NAME_FIELDS.has(field) ? each : this.#withHostsRenamed(each),
    );
  }

  /** A volume belongs to a top-level group. So `pgdata` of the copy `/shop/pr-7` needs a name of its own, `pr-7_pgdata`. */
  #volumePrefix(path: string): string {
    const owner = parentsOf(path).at(-2) ?? ROOT;
    const segments = this.#moved(isWithin(owner, this.root) ? owner : this.root).split("/");
    return segments
      .slice(2)
      .map((segment) => `${segment}_`)
      .join("");
  }

  #moved(path: string): string {
    return absolutePath(`${this.#group}/${path.slice(this.root.length)}`);
  }
}

/** Returns a function that replaces the names of these services in a text, such as `db.shop.svc.mesos` in a URL. */
function hostRenamer(services: readonly string[], moved: (path: string) => string): (text: string) => string {
  const forms = services.flatMap((path) => nameForms(path, moved(path)));
  if (forms.length === 0) return (text) => text;
  const pattern = new RegExp(`(?<![a-z0-9-])(?:${forms.map(({ from }) => `(${from})`).join("|")})`, "gi");
  return (text) =>
    text.replaceAll(pattern, (name, ...groups) => forms[groups.findIndex(Boolean)]?.to(name) ?? name);
}

function nameForms(path: string, copy: string): readonly { from: string; to(name: string): string }[] {
  const [first = "", ...scope] = hostNameOf(path).split(".");
  const inScope = scope.map((label) => RegExp.escape(`.${label}`)).join("");
  // A name with one label is a short name, which resolves within the copy.
  const end = scope.length === 0 ? "(?=\\.svc\\.)" : "(?=\\.svc\\.|\\.?(?![\\w.-]))";
  const mesosName = (id: string) => hostNameOf(id).replaceAll(".", "-");
  const traefikName = (id: string) => `${id.slice(1).replaceAll("/", "_")}__`;
  return [
    {
      // The number is that of a member.
      from: `${RegExp.escape(first)}(?:-\\d+)?${inScope}${end}`,
      to: (name) => hostNameOf(copy).replace(first, name.split(".", 1).join()),
    },
    {
      from: `${RegExp.escape(mesosName(path))}(?=(?:\\._tcp|\\._udp)?\\.marathon\\.(?!l4lb))`,
      to: () => mesosName(copy),
    },
    { from: `${RegExp.escape(traefikName(path))}(?=[\\w-]+@http)`, to: () => traefikName(copy) },
  ];
}

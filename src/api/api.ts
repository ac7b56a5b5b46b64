// A master's HTTP server: routes requests to the endpoints and delivers effects to connected frameworks, agents and
// subscribers.

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { AddressInfo, Server as TcpServer } from "node:net";
import { hostname } from "node:os";
import type { Duplex } from "node:stream";
import { hasLostRights, holderOf } from "../access/holder.ts";
import { type Principal, parsePrincipal } from "../access/principal.ts";
import { peerCertificate, usedCertificate } from "../contract/auth/request-credential.ts";
import { LEADER_PATH, TERM_HEADER } from "../contract/election/protocol.ts";
import { MASTERS_HEADER } from "../contract/known-masters.ts";
import { LISTEN_BACKLOG } from "../http/connections/limits.ts";
import { ownerOfClient } from "../http/connections/owners.ts";
import { connections } from "../http/connections/process-pool.ts";
import { listenAlso } from "../http/extra-port.ts";
import { combineFileSources, singleFileSource } from "../http/file-source.ts";
import { MemberThrottle, RETRY_AFTER_SECONDS } from "../http/member-throttle.ts";
import { STATUS_CODES } from "../http/node-http.ts";
import { OpenResponses } from "../http/open-responses.ts";
import { createOriginGuard, type OriginGuard } from "../http/origin-guard.ts";
import { TcpProber } from "../http/reachability.ts";
import type { RouteMatch } from "../http/routes.ts";
import { createHttpServer } from "../http/server.ts";
import { FIXED_VERBOSITY } from "../http/verbosity.ts";
import type { MemberId, Term } from "../kernel/ids.ts";
import type { Connection, ConnectionHandler } from "../kernel/ports.ts";
import type { Effect } from "../state/effects.ts";
import { Admission } from "./admission/admission.ts";
import { RestoreAdmission } from "./admission/restores.ts";
import { MoveProgressReports } from "./agents/move-progress.ts";
import { ReturningAgents } from "./agents/returning-agents.ts";
import { AgentSessions } from "./agents/sessions.ts";
import type { SocketConnection } from "./agents/socket-connection.ts";
import { acceptUpgrade, isAgentConnection, rejectUpgrade } from "./agents/upgrade.ts";
import { dependsOnState, mayDiagnose, withCurrentState } from "./auth/current-gate.ts";
import { ALLOW_ALL_GATE, AUTHENTICATION_PATH, requestsForAll, whenAuthenticated } from "./auth/gate.ts";
import { withRateLimits } from "./auth/rate-limited-gate.ts";
import { StateAge } from "./auth/state-age.ts";
import { createVolumeBackups, type VolumeBackupParts } from "./backups/volume-backups.ts";
import type { BaseContext } from "./base-context.ts";
import type { ApiContext } from "./context.ts";
import { DryRuns } from "./drains/dry-runs.ts";
import { DrainRunner } from "./drains/runner.ts";
import { EndpointDispatcher, type PathExchange } from "./endpoints/dispatcher.ts";
import { findRoute, isPublicRoute, type Route } from "./endpoints/routes.ts";
import { MASTER_LOG_PATH } from "./endpoints/system.ts";
import { NamespaceWaiters } from "./endpoints/tepui/namespaces/waiters.ts";
import { issueProxyToken } from "./endpoints/tepui/tokens.ts";
import { redirectToUi } from "./endpoints/ui/files.ts";
import { LiveUpdates } from "./endpoints/ui/live-updates.ts";
import { ResponseCache } from "./endpoints/ui/response-cache.ts";
import { findJoinRisks } from "./health/join-watch.ts";
import { fetchDiskPressure } from "./health/master-disks.ts";
import { type AgentHealth, HealthMonitor } from "./health/monitor.ts";
import { NamespaceReports } from "./health/namespace-reports.ts";
import { Refusals } from "./health/refusals.ts";
import { VolumeReports } from "./health/volume-reports.ts";
import { Backlog } from "./http/backlog.ts";
import { Compressor } from "./http/compressor.ts";
import { httpDate } from "./http/date.ts";
import { EntityTags } from "./http/entity-tags.ts";
import { forbidden, notFound, type Reply, send, text } from "./http/reply.ts";
import { ImageHolders } from "./images/holders.ts";
import { LeaderReports } from "./leader-reports.ts";
import * as limits from "./limits.ts";
import { LeaderCommit } from "./lists/leader-commit.ts";
import { Reads } from "./lists/reads.ts";
import { MasterMetrics } from "./metrics/metrics.ts";
import { AgentLinks } from "./network/agent-links.ts";
import { OperatorEndpoint } from "./operator/endpoint.ts";
import { OperatorStreams } from "./operator/subscribers.ts";
import { Downloads } from "./proxy/downloads.ts";
import { isSessionUpgrade, TerminalSessions } from "./proxy/terminal-sessions.ts";
import { Tickets } from "./proxy/tickets.ts";
import { ROUTES } from "./routes/index.ts";
import { SchedulerEndpoint } from "./scheduler/endpoint.ts";
import { FrameworkSessions } from "./scheduler/sessions.ts";
import { StoreWatchers } from "./store/watchers.ts";
import { fetchStoreKeyIds } from "./store-keys/endpoints.ts";
import { StoreKeys } from "./store-keys/store-keys.ts";
import type { Advertised, Api, ApiOptions } from "./types.ts";
import { UsageAgents } from "./usage/agents.ts";
import { UsageCache } from "./usage/cache.ts";

const LEADER_ROUTE = findRoute(LEADER_PATH)?.route;

type Health = AgentHealth & Pick<HealthMonitor, "start" | "stop">;

interface Options extends ApiOptions {
  /** The parts that a simulated master replaces. */
  readonly simulation?: {
    health(context: BaseContext): Health;
    /** Without it, the leader schedules no backups. */
    readonly volumeBackups: ((context: BaseContext) => VolumeBackupParts) | undefined;
  };
}

/** Creates the API without listening yet. The caller attaches the result to the master. */
export function createApi(options: Options): Api {
  return new HttpApi(options);
}

/** A listener created in the upgrade handler would retain the request for as long as the connection lasts. */
function destroyOnError(socket: Duplex): void {
  socket.on("error", () => socket.destroy());
}

class HttpApi implements Api {
  private readonly context: ApiContext;
  private readonly frameworks: FrameworkSessions;
  private readonly operators: OperatorStreams;
  private readonly agents: AgentSessions;
  /** Undefined without a disk gauge. */
  private readonly health: Health | undefined;
  private readonly schedulesBackups: boolean;
  private uiListener: TcpServer | null = null;
  private readonly scheduler: SchedulerEndpoint;
  private readonly operator: OperatorEndpoint;
  private readonly endpoints: EndpointDispatcher;
  private readonly server: Server;
  private readonly originGuard: OriginGuard;
  private readonly compressor: Compressor;
  private readonly entityTags = new EntityTags();
  private readonly upgraded = new Set<SocketConnection>();
  private readonly openResponses: OpenResponses;
  private readonly throttle: MemberThrottle;
  private advertised: Advertised;
  private readonly reportedMasters = new WeakMap<object, string>();
  private leading = false;
  private drains: DrainRunner | undefined;

  constructor(options: Options) {
    this.advertised = options.advertised;
    this.openResponses = new OpenResponses(options.clock, options.logger);
    this.throttle = new MemberThrottle({
      clock: options.clock,
      policyOf: (name) => options.master.state().namespaces.get(name)?.policy,
    });
    this.compressor = new Compressor((part) => options.lists?.compressed?.(part));
    this.context = this.createContext(options);
    this.frameworks = new FrameworkSessions(this.context);
    this.operators = new OperatorStreams(this.context);
    const { simulation } = options;
    this.schedulesBackups = simulation === undefined || simulation.volumeBackups !== undefined;
    this.health =
      simulation?.health(this.context) ??
      (options.disk &&
        new HealthMonitor({
          ...this.context,
          diskPressureOf: (member) => fetchDiskPressure(this.context, member),
          joinRisks: () => findJoinRisks(this.context),
          mastersLackingKeys: () => this.context.storeKeys.check(),
        }));
    this.agents = new AgentSessions(this.context, this.health);
    this.scheduler = new SchedulerEndpoint(this.context, this.frameworks);
    this.operator = new OperatorEndpoint(this.context, this.operators);
    this.endpoints = new EndpointDispatcher(this.context, this.operator, options.allowJsonp === true);
    this.originGuard = createOriginGuard({
      own: () => this.ownAddresses(),
      allowed: options.allowedHosts ?? [],
    });
    this.server = this.createServer(options);
  }

  async listen(host: string, port: number): Promise<{ readonly host: string; readonly port: number }> {
    const bound = await this.listenOnApiPort(host, port);
    const { uiPort } = this.advertised;
    if (uiPort !== undefined) this.uiListener = await listenAlso(this.server, host, uiPort);
    return bound;
  }

  private listenOnApiPort(host: string, port: number): ReturnType<Api["listen"]> {
    return new Promise((resolve, reject) => {
      this.server.once("error", reject);
      this.server.listen(port, host, LISTEN_BACKLOG, () => {
        this.server.off("error", reject);
        this.server.on("error", (error) =>
          this.context.logger.error("http server error", { error: error.message }),
        );
        const boundPort = (this.server.address() as AddressInfo).port;
        if (this.advertised.port === 0) this.advertised = { ...this.advertised, port: boundPort };
        resolve({ host, port: boundPort });
      });
    });
  }

  acceptAgent(connection: Connection): ConnectionHandler {
    return this.agents.accept(connection);
  }

  serve(exchange: PathExchange): void {
    const { request, response } = exchange;
    const routed = findRoute(request.url ?? "/");
    this.reportMasters(request, response);
    if (routed === null) this.reply(response, notFound());
    // A simulation fails on an internal error.
    else this.dispatch(exchange, routed, (error) => void Promise.reject(error));
  }

  async close(): Promise<void> {
    this.health?.stop();
    this.drains?.stop();
    this.context.volumeBackups.scheduler.stop();
    this.context.imageHolders.stop();
    this.uiListener?.close();
    this.frameworks.endAll();
    this.frameworks.dropPending();
    this.operators.endAll();
    this.context.watchers.endAll();
    this.context.reads.close();
    this.agents.closeAll();
    this.context.sessions.endAll();
    this.context.downloads.endAll();
    const closed = new Promise<void>((resolve) => this.server.close(() => resolve()));
    this.server.closeAllConnections();
    for (const connection of this.upgraded) connection.destroy();
    if (this.server.listening) await closed;
  }

  deliver(effect: Effect): void {
    switch (effect.to) {
      case "framework":
        this.frameworks.deliver(effect.frameworkId, effect.event);
        break;
      case "stream":
        this.frameworks.endStream(effect.streamId, effect.error);
        break;
      case "agent":
        this.agents.deliverToAgent(effect.agentId, effect.message);
        break;
      case "agents":
        this.agents.deliverRevoked(effect.revoked);
        break;
      case "policy":
        this.agents.deliverPolicy(effect.namespace);
        this.context.namespaceWaiters.wake();
        break;
      case "connection":
        this.agents.deliverToConnection(effect.connectionId, effect.message);
        break;
      case "operators":
        this.operators.deliver(effect.event);
        break;
      case "watchers":
        this.context.watchers.deliver(effect.storeId, effect.change);
        break;
    }
  }

  onLeading(term: Term): void {
    this.leading = true;
    this.context.leaderReports.onLeaderChange();
    // These agents were authenticated on a state of any age.
    for (const connection of this.upgraded) connection.destroy();
    this.context.storeKeys.reset();
    this.context.returningAgents.onLeading();
    this.health?.start();
    if (this.schedulesBackups) this.context.volumeBackups.scheduler.start();
    this.drains = new DrainRunner(this.context);
    this.context.logger.debug("api is accepting calls", { term });
  }

  onNotLeading(leader: MemberId | null): void {
    this.leading = false;
    this.context.leaderReports.onLeaderChange();
    this.health?.stop();
    this.drains?.stop();
    this.context.volumeBackups.scheduler.stop();
    this.context.imageHolders.stop();
    this.frameworks.endAll();
    this.operators.endLeaderStreams();
    this.context.namespaceWaiters.wake();
    this.context.watchers.endAll();
    this.context.reads.close();
    this.agents.redirectAll(leader);
  }

  private createContext(options: Options): ApiContext {
    const { master, clock, random, logger, history, flags = {}, logFile = null } = options;
    const base: BaseContext = {
      master,
      clock,
      random,
      logger,
      flags,
      limits: {
        streamUnsentBytesMax: limits.STREAM_UNSENT_BYTES_MAX,
        requestBodyBytesMax: limits.REQUEST_BODY_BYTES_MAX,
        operatorStreamsMax: limits.OPERATOR_STREAMS_MAX,
        ...options.limits,
      },
      namespaceReports: new NamespaceReports(),
      refusals: new Refusals(options.clock),
      volumeReports: new VolumeReports(options.master),
      moveProgress: new MoveProgressReports(),
      dryRuns: new DryRuns(clock),
      drainWait: (agentId) => this.drains?.waitOf(agentId),
      startedAt: clock.wallMs(),
      isLeading: () => this.leading,
      date: httpDate(clock),
      advertised: () => this.advertised,
      memberApiAddress: (memberId) => options.memberApiAddress(memberId),
    };
    const unsentBytesMax = options.limits?.allUnsentBytesMax ?? limits.ALL_UNSENT_BYTES_MAX;
    const backlog = new Backlog(
      unsentBytesMax,
      logger,
      options.simulation && ((action) => clock.after(0, action)),
    );
    const operatorStreams = () => this.operators.count;
    const trust = () => options.trust?.() ?? null;
    const storeKeys = new StoreKeys({
      master,
      file: options.secrets ?? null,
      fetchKeys: (member) => fetchStoreKeyIds(member, trust()),
    });
    const volumeBackups =
      options.simulation?.volumeBackups?.(base) ?? createVolumeBackups(base, storeKeys.box);
    const backupCounts = () => volumeBackups.scheduler.counts();
    const metrics = new MasterMetrics({ ...options, context: base, backlog, operatorStreams, backupCounts });
    const admission = new Admission(base, storeKeys.box);
    // A simulated follower must not open a real connection, so it redirects instead.
    const leaderCommit = new LeaderCommit({ ...base, trust }, options.simulation && (async () => null));
    const stateAge = new StateAge(base, leaderCommit);
    const gate = options.gate === undefined ? ALLOW_ALL_GATE : withCurrentState(options.gate, stateAge, base);
    return {
      ...base,
      admission,
      restoreAdmission: new RestoreAdmission(base, admission),
      volumeBackups,
      reads: new Reads(base, options.lists ?? null, leaderCommit),
      imageHolders: new ImageHolders(base),
      returningAgents: new ReturningAgents(base),
      usageAgents: new UsageAgents(clock),
      usageCache: new UsageCache(clock),
      announceMasters: () => this.agents.announceMasters(),
      ownCertificate: () => options.ownCertificate?.() ?? null,
      agentLinks: options.agentLinks ?? new AgentLinks(),
      backlog,
      metrics,
      verbosity: options.verbosity ?? FIXED_VERBOSITY,
      files: combineFileSources(logFile === null ? [] : [singleFileSource(MASTER_LOG_PATH, logFile)]),
      logFile,
      gate: options.rateLimiter === undefined ? gate : withRateLimits(gate, options.rateLimiter, clock),
      stateAge,
      insecureReason: options.insecureReason ?? null,
      dns: options.dns,
      expiries: options.expiries ?? (() => []),
      backup: options.backup ?? (() => null),
      disk: options.disk ?? (() => null),
      signer: options.signer ?? null,
      secrets: storeKeys.box,
      storeKeys,
      watchers: new StoreWatchers({ ...base, backlog }),
      signIn: options.signIn ?? null,
      history:
        history === undefined
          ? null
          : { cache: new ResponseCache(history), liveUpdates: new LiveUpdates(history, base, backlog) },
      ui: options.ui ?? (async () => null),
      leaderReports: new LeaderReports(base),
      namespaceWaiters: new NamespaceWaiters(clock),
      sessions: new TerminalSessions(base.date),
      downloads: new Downloads(),
      tickets: new Tickets((principal) => issueProxyToken(base, principal)),
      prober: new TcpProber(),
      trust,
      observeCall: (...call) => {
        metrics.calls.watch(...call);
        options.observeCall?.(...call);
      },
    };
  }

  private createServer({ tls, peerGuard }: Options): Server {
    const server = createHttpServer(
      {
        shouldUpgradeCallback: (request) => isAgentConnection(request) || isSessionUpgrade(request),
        tls,
        peerGuard,
      },
      (request, response) => this.handle(request, response),
    );
    server.on("upgrade", (request: IncomingMessage, socket: Duplex, head: Uint8Array) => {
      if (isAgentConnection(request)) this.upgrade(request, socket, head);
      else this.joinSession(request, socket, head);
    });
    return server;
  }

  /** Includes the addresses of all members, because their web UIs link to each other. */
  private ownAddresses(): readonly string[] {
    const members = this.context.master.members().map(({ apiAddress }) => apiAddress);
    return [hostname(), this.advertised.host, ...members.filter((address) => address !== "")];
  }

  private upgrade(request: IncomingMessage, socket: Duplex, head: Uint8Array): void {
    const onError = (error: unknown): void => {
      this.context.logger.error("upgrade failed", { error: String(error) });
      socket.destroy();
    };
    destroyOnError(socket);
    if (this.originGuard(request.headers) !== null) {
      rejectUpgrade(socket, "403 Forbidden");
      return;
    }
    whenAuthenticated(this.context.gate, request, false, onError, (identity) => {
      const rejection = identity.ok
        ? this.context.gate.authorize(identity.value, requestsForAll(ROUTES["ANY /tepui/v1/agent"]))
        : identity.error;
      const agent = identity.ok ? identity.value : null;
      if (agent?.tokenId !== undefined)
        this.openResponses.watchConnection(request.socket, this.tokenCheck(agent));
      if (rejection !== null) rejectUpgrade(socket, `${rejection.status} ${STATUS_CODES[rejection.status]}`);
      else if (!connections.keepForAgent(socket))
        rejectUpgrade(socket, "503 Too Many Agents For The Limit On Open Files");
      else this.connect(socket, head, this.certificateName(request));
    });
  }

  /** A closure of the upgrade handler would retain the request. */
  private tokenCheck(agent: Principal): () => Promise<boolean> {
    return async () => (await this.context.gate.refresh(holderOf(agent))) === null;
  }

  /** The session id serves as the credential: only the browser tab that launched the session knows it. */
  private joinSession(request: IncomingMessage, socket: Duplex, head: Uint8Array): void {
    destroyOnError(socket);
    if (this.originGuard(request.headers) === null) this.context.sessions.join(request, socket, head);
    else rejectUpgrade(socket, "403 Forbidden");
  }

  /**
   * Returns the name on the agent's certificate, even if the agent authenticated with a secret. Null without a valid
   * certificate.
   */
  private certificateName({ socket }: IncomingMessage): string | null {
    const certificate = usedCertificate(socket) ?? peerCertificate(socket);
    if (certificate === null || this.context.master.state().revokedCertificates.has(certificate.id))
      return null;
    return parsePrincipal(certificate.name, certificate.role)?.name ?? null;
  }

  private connect(socket: Duplex, head: Uint8Array, holder: string | null): void {
    const connection = acceptUpgrade(socket, head, (opened) => this.agents.accept(opened, holder));
    this.upgraded.add(connection);
    socket.on("close", () => this.upgraded.delete(connection));
  }

  private handle(request: IncomingMessage, response: ServerResponse): void {
    const onError = (error: unknown): void => this.handleError(request, response, error);
    try {
      this.reportMasters(request, response);
      const rejection = this.originGuard(request.headers);
      const routed = rejection === null ? findRoute(request.url ?? "/") : null;
      if (rejection !== null) this.reply(response, forbidden(rejection));
      else if (routed === null) this.reply(response, redirectToUi(request) ?? notFound());
      // The leader route skips authentication, which would count it toward a namespace's limits and need a
      // state that is known to be recent.
      else if (routed.route === LEADER_ROUTE)
        this.dispatch({ request, response, principal: null }, routed, onError);
      else {
        const isPublic = isPublicRoute(routed.route, request.method);
        whenAuthenticated(this.context.gate, request, isPublic, onError, (identity) => {
          if (!identity.ok) return this.reply(response, identity.error);
          const principal = identity.value;
          if (principal !== null || !isPublic)
            connections.assign(request.socket, ownerOfClient(principal?.name, principal));
          this.admit({ request, response, principal }, routed, onError);
        });
      }
    } catch (error) {
      onError(error);
    }
  }

  /** The members are reported only once per connection and list, to keep the other responses short. */
  private reportMasters({ socket, headers }: IncomingMessage, response: ServerResponse): void {
    if (headers[MASTERS_HEADER] === undefined) return;
    const term = this.context.leaderReports.term();
    if (term !== undefined) response.setHeader(TERM_HEADER, term);
    const masters = this.advertised.masters?.();
    if (!masters || this.reportedMasters.get(socket) === masters) return;
    this.reportedMasters.set(socket, masters);
    response.setHeader(MASTERS_HEADER, masters);
  }

  private admit(exchange: PathExchange, routed: RouteMatch<Route>, onError: (error: unknown) => void): void {
    const { request, response, principal } = exchange;
    const isExempt = principal?.role !== "member" || AUTHENTICATION_PATH.test(request.url ?? "");
    const refusal = isExempt ? null : this.throttle.admit(principal, response);
    const proceed = (message: string | null): void => {
      if (message !== null) this.reply(response, text(429, message, ["Retry-After", RETRY_AFTER_SECONDS]));
      else if (!request.socket.destroyed) this.dispatch(exchange, routed, onError);
    };
    if (refusal === null) this.dispatch(exchange, routed, onError);
    else Promise.resolve(refusal).then(proceed).catch(onError);
  }

  private dispatch(
    exchange: PathExchange,
    routed: RouteMatch<Route>,
    onError: (error: unknown) => void,
  ): void {
    const { request, response, principal } = exchange;
    const { route, rest } = routed;
    if (principal !== null)
      this.openResponses.watch(
        response,
        () => this.frameworks.mustEnd(response) ?? this.isRevoked(principal, request),
      );
    if (route === "scheduler") {
      connections.expectPair(request.socket);
      this.scheduler.handle(request, response, principal, onError);
      return;
    }
    const pendingReply =
      route === "operator"
        ? this.operator.handle(request, response, principal)
        : this.endpoints.handle(exchange, { route, rest });
    pendingReply
      .then((reply) => {
        if (reply !== null) this.reply(response, reply);
      })
      .catch(onError);
  }

  /** Rejects if the state is too old to tell. A leader without a quorum steps down before that matters. */
  private async isRevoked(principal: Principal, request: IncomingMessage): Promise<boolean> {
    const { gate, stateAge } = this.context;
    if (await gate.hasLostCredential?.(principal, request)) return true;
    const mustConfirm =
      !this.leading && dependsOnState(principal) && !mayDiagnose(principal, request, stateAge);
    if (mustConfirm && !(await stateAge.confirm())) throw new Error("the state is outdated");
    return hasLostRights(principal, await gate.refresh(holderOf(principal)));
  }

  /** Logs an internal error and responds with 500. Only that request fails. */
  private handleError(request: IncomingMessage, response: ServerResponse, error: unknown): void {
    this.context.logger.error("request failed", { path: request.url, error: String(error) });
    if (response.headersSent) response.destroy();
    else this.reply(response, text(500, "Internal error"));
  }

  private reply(response: ServerResponse, reply: Reply): void {
    const ready = this.compressor.compress(response, this.entityTags.apply(response.req, reply));
    if (!(ready instanceof Promise)) send(response, ready, this.context.date());
    else {
      ready
        .then((compressed) => send(response, compressed, this.context.date()))
        .catch((error: unknown) => this.handleError(response.req, response, error));
    }
  }
}

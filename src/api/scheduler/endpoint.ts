// The scheduler API, POST /api/v1/scheduler: validates a call in Mesos' order, submits its command and responds with
// the outcome.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { EncodedForms } from "../../contract/codec.ts";
import { SCHEDULER_CALLS } from "../../contract/master-calls.ts";
import { messageTypes } from "../../contract/message-types.ts";
import type { Caller } from "../../contract/permissions.ts";
import { type Body, takeBody } from "../../contract/request-body.ts";
import type { FrameworkInfo, SchedulerCall } from "../../contract/types.ts";
import { asId, type FrameworkId } from "../../kernel/ids.ts";
import type { Outcome } from "../../master/types.ts";
import { packedBytesAtMost } from "../../state/codec/packed-size.ts";
import { packValue } from "../../state/codec/packing.ts";
import type { Command } from "../../state/commands.ts";
import type { Framework } from "../../state/model.ts";
import { type ApiContext, confirmed, newStreamId, refusalUnlessLeading, replyToOutcome } from "../context.ts";
import { constraintsFromWire } from "../convert/constraints.ts";
import { frameworkSpec, problemOfFramework, problemOfSuppressed } from "../convert/frameworks.ts";
import { callOf, type DecodedCall, refusalOfMethod } from "../http/calls.ts";
import { EventStream } from "../http/event-stream.ts";
import { formatOfAnswer } from "../http/formats.ts";
import { badRequest, empty, notAcceptable, type Reply, send, text } from "../http/reply.ts";
import { COMMAND_BYTES_MAX, UNMEASURED_BODY_BYTES_MAX } from "../limits.ts";
import { deniesSecrets } from "../task-secrets/permitted.ts";
import { withSealedSecrets } from "../task-secrets/seal.ts";
import { commandOf, type EncodedTasks } from "./commands.ts";
import { type Denies, permittedAccept } from "./permitted.ts";
import type { FrameworkSessions, Subscription } from "./sessions.ts";
import { updateCommand } from "./update-framework.ts";
import { problemOfCall } from "./validate.ts";

const STREAM_ID_HEADER = "mesos-stream-id";

interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Path and query, for redirects. */
  readonly target: string;
  readonly caller: Caller | null;
  readonly failed: (error: unknown) => void;
}

const ACCEPTED = empty(202);
const UPDATED = empty(200);

export class SchedulerEndpoint {
  private readonly context: ApiContext;
  private readonly sessions: FrameworkSessions;

  constructor(context: ApiContext, sessions: FrameworkSessions) {
    this.context = context;
    this.sessions = sessions;
  }

  /**
   * Handles tens of thousands of calls per second, so a successful call uses callbacks and awaits only one promise,
   * that of its commit.
   * @param onError called at most once, with an internal error
   */
  handle(
    request: IncomingMessage,
    response: ServerResponse,
    caller: Caller | null,
    failed: (error: unknown) => void,
  ): void {
    const exchange = { request, response, target: request.url ?? "/", caller, failed };
    const refusal = refusalUnlessLeading(this.context, exchange.target) ?? refusalOfMethod(request);
    if (refusal !== null) this.reply(exchange, refusal);
    else takeBody(request, this.context.limits.requestBodyBytesMax, (body) => this.take(exchange, body));
  }

  private take(exchange: Exchange, body: Body): void {
    try {
      const forms: EncodedForms = { of: messageTypes.TaskInfo, found: null };
      const { limits } = this.context;
      const decoded = callOf(messageTypes.SchedulerCall, exchange.request, body, limits, forms);
      if (decoded === null) return;
      const lost = refusalUnlessLeading(this.context, exchange.target);
      if ("status" in decoded) this.reply(exchange, decoded);
      else if (lost !== null) this.reply(exchange, lost);
      else this.answer(exchange, decoded, forms.found);
    } catch (error) {
      exchange.failed(error);
    }
  }

  private answer(exchange: Exchange, received: DecodedCall<SchedulerCall>, tasks: EncodedTasks): void {
    const { call } = received;
    const problem = problemOfCall(call);
    if (problem !== null) {
      this.reply(exchange, badRequest(`Failed to validate scheduler::Call: ${problem}`));
      return;
    }
    this.context.watch?.("scheduler", call.type ?? "", exchange.response);
    if (call.type === "SUBSCRIBE") this.subscribe(exchange, call).catch(exchange.failed);
    else this.carryOut(exchange, received, tasks);
  }

  private carryOut(
    exchange: Exchange,
    { call, bodyBytes }: DecodedCall<SchedulerCall>,
    tasks: EncodedTasks,
  ): void {
    const frameworkId = asId<FrameworkId>(call.framework_id?.value ?? "");
    const state = this.context.master.state();
    const framework = state.frameworks.get(frameworkId);
    const refusal =
      refusalOfStream(framework, exchange.request.headers[STREAM_ID_HEADER]) ??
      refusalOfPrincipal(exchange.caller, framework?.spec.principal ?? null);
    if (refusal !== null) this.replyLater(exchange, confirmed(this.context, refusal, exchange.target));
    else if (call.type === "UPDATE_FRAMEWORK" && call.update_framework !== undefined) {
      const refused = this.refusalOfRoles(exchange, call.update_framework.framework_info);
      if (refused !== null) {
        this.reply(exchange, refused);
        return;
      }
      const { framework_info, ...rest } = call.update_framework;
      const owned = { ...rest, framework_info: ownedBy(exchange.caller, framework_info) };
      const update = updateCommand(owned, frameworkId, state.policy.regexLimits);
      if (update.ok) this.submit(exchange, update.value, bodyBytes, UPDATED);
      else this.reply(exchange, badRequest(update.error));
    } else {
      const sealed = withSealedSecrets(call, framework, state, this.context.secrets);
      const hasSecrets = sealed !== call;
      const command = commandOf(sealed, frameworkId, state, tasks);
      // Encryption makes a call larger than its request body.
      const bytes = hasSecrets ? Number.POSITIVE_INFINITY : bodyBytes;
      if (command === null) this.reply(exchange, ACCEPTED);
      else this.submit(exchange, this.permitted(exchange, sealed, command, hasSecrets), bytes, ACCEPTED);
    }
  }

  private permitted(
    { caller }: Exchange,
    { accept }: SchedulerCall,
    command: Command,
    hasSecrets: boolean,
  ): Command {
    const { gate, master } = this.context;
    const { needs } = SCHEDULER_CALLS.ACCEPT;
    if (command.kind !== "accept") return command;
    if (!hasSecrets && needs.every((permission) => gate.seesAll(caller, permission))) return command;
    const state = master.state();
    const framework = state.frameworks.get(command.frameworkId);
    if (framework === undefined) return command;
    const denies: Denies = (asked) => {
      const refusal = gate.refusal(caller, asked);
      return refusal === null ? null : String(refusal.body);
    };
    const { spec } = framework;
    return permittedAccept(command, accept?.operations ?? [], spec, state, {
      needs: denies,
      secrets: (launched) =>
        hasSecrets ? deniesSecrets(launched, { caller, framework: spec, state }, denies) : null,
    });
  }

  private submit(exchange: Exchange, command: Command, bodyBytes: number, done: Reply): void {
    if (isTooLarge(command, bodyBytes)) this.reply(exchange, tooLargeForLog("call"));
    else {
      void this.context.master.submit(command).then((outcome) => this.settle(exchange, outcome, done));
    }
  }

  private settle(exchange: Exchange, outcome: Outcome, done: Reply): void {
    try {
      if (outcome.kind === "done") this.reply(exchange, done);
      else this.replyLater(exchange, replyToOutcome(this.context, outcome, done, exchange.target));
    } catch (error) {
      exchange.failed(error);
    }
  }

  private replyLater(exchange: Exchange, reply: Promise<Reply>): void {
    reply.then((ready) => this.reply(exchange, ready)).catch(exchange.failed);
  }

  private async subscribe(exchange: Exchange, call: SchedulerCall): Promise<void> {
    const { request } = exchange;
    const format = formatOfAnswer(request.headers.accept);
    const { subscribe, framework_id } = call;
    if (subscribe === undefined) return;
    if (format === null) return this.reply(exchange, notAcceptable());
    if (request.headers[STREAM_ID_HEADER] !== undefined) {
      const message = "Subscribe calls should not include the 'Mesos-Stream-Id' header";
      return this.reply(exchange, badRequest(message));
    }
    if (this.sessions.isFull)
      return this.reply(exchange, text(503, "Too many subscriptions (FRAMEWORK_STREAMS_MAX)"));
    const { caller } = exchange;
    const info = ownedBy(caller, subscribe.framework_info);
    const stranger = refusalOfPrincipal(caller, info.principal ?? null);
    if (stranger !== null) return this.reply(exchange, stranger);
    const spec = frameworkSpec(info);
    const refined = spec.capabilities.includes("RESERVATION_REFINEMENT");
    const subscription = this.newSubscription(exchange, format, refined);
    const suppressed = subscribe.suppressed_roles ?? [];
    const { regexLimits } = this.context.master.state().policy;
    const constraints = constraintsFromWire(subscribe.offer_constraints, regexLimits);
    const problem =
      problemOfFramework(subscribe.framework_info) ??
      (constraints.ok ? null : constraints.error) ??
      problemOfSuppressed(suppressed, subscribe.framework_info);
    if (problem !== null) return this.sessions.refuse(subscription, problem);
    const refused = this.refusalOfRoles(exchange, subscribe.framework_info);
    if (refused !== null) return this.sessions.refuse(subscription, String(refused.body));
    const offerConstraints = constraints.ok ? constraints.value : undefined;
    const id = framework_id?.value ?? "";
    await this.submitSubscribe(exchange, subscription, {
      kind: "subscribe",
      frameworkId: id === "" ? null : asId<FrameworkId>(id),
      spec,
      suppressedRoles: suppressed.map((role) => asId(role)),
      ...(offerConstraints === undefined ? {} : { offerConstraints }),
      streamId: subscription.streamId,
      ...(caller === null ? {} : { askedBy: caller.name }),
    });
  }

  /** The principal must be authorized for each of the framework's roles. */
  private refusalOfRoles({ caller }: Exchange, info: FrameworkInfo): Reply | null {
    const { roles, principal } = frameworkSpec(info);
    const owner = principal === null ? {} : { principal };
    const needs = roles.map((role) => ({
      permission: "register_frameworks" as const,
      subject: { role, ...owner },
    }));
    return this.context.gate.refusal(caller, needs);
  }

  private async submitSubscribe(
    exchange: Exchange,
    subscription: Subscription,
    command: Extract<Command, { readonly kind: "subscribe" }>,
  ): Promise<void> {
    if (isTooLarge(command, Number.POSITIVE_INFINITY)) {
      return this.reply(exchange, tooLargeForLog("FrameworkInfo"));
    }
    this.sessions.expect(subscription);
    const outcome = await this.context.master.submit(command);
    if (outcome.kind === "done") return;
    if (outcome.kind === "rejected" && (await this.context.master.confirmRead())) {
      return this.sessions.refuse(subscription, outcome.rejection.message);
    }
    this.sessions.forget(subscription.streamId);
    this.reply(exchange, await replyToOutcome(this.context, outcome, empty(202), exchange.target));
  }

  private newSubscription(
    exchange: Exchange,
    format: Subscription["format"],
    refined: boolean,
  ): Subscription {
    const streamId = newStreamId(this.context);
    const stream = new EventStream({
      response: exchange.response,
      backlog: this.context.backlog,
      what: "scheduler event stream",
      unsentBytesMax: this.context.limits.streamUnsentBytesMax,
      onClosed: (reason) => this.sessions.closed(streamId, reason),
    });
    return { streamId, stream, format, refined };
  }

  private reply(exchange: Exchange, reply: Reply): void {
    send(exchange.response, reply, this.context.date());
  }
}

/** A framework without a `principal` gets the authenticated one. */
function ownedBy(caller: Caller | null, info: FrameworkInfo): FrameworkInfo {
  return caller === null || info.principal !== undefined ? info : { ...info, principal: caller.name };
}

/** The authenticated principal must match the framework's, if the framework has one. */
function refusalOfPrincipal(caller: Caller | null, principal: string | null): Reply | null {
  if (caller === null || principal === null || principal === caller.name) return null;
  return badRequest(
    `Authenticated principal '${caller.name}' does not match principal '${principal}' set in \`FrameworkInfo\``,
  );
}

/** Every call except SUBSCRIBE must carry the id of the framework's current stream. */
function refusalOfStream(
  framework: Framework | undefined,
  header: string | string[] | undefined,
): Reply | null {
  if (framework === undefined) return badRequest("Framework cannot be found");
  if (framework.connection.kind !== "connected") return text(403, "Framework is not subscribed");
  if (header === undefined) {
    return badRequest("All non-subscribe calls should include the 'Mesos-Stream-Id' header");
  }
  if (header === framework.connection.streamId) return null;
  return badRequest(
    `The stream ID '${String(header)}' included in this request didn't match ` +
      `the stream ID currently associated with framework ID ${framework.id}`,
  );
}

function tooLargeForLog(what: string): Reply {
  const most = `its log entry would have more than ${COMMAND_BYTES_MAX} bytes (COMMAND_BYTES_MAX)`;
  return text(413, `The ${what} is too large: ${most}`);
}

/**
 * A command can be larger in the log than in protobuf, so commands from large bodies are measured. Reconciliation is
 * exempt because it is not logged.
 */
function isTooLarge(command: Command, bodyBytes: number): boolean {
  if (command.kind === "reconcile" || command.kind === "reconcile-operations") return false;
  return (
    bodyBytes > UNMEASURED_BODY_BYTES_MAX &&
    packedBytesAtMost(command) > COMMAND_BYTES_MAX &&
    packValue(command).byteLength > COMMAND_BYTES_MAX
  );
}

import {
  type Arrival,
  type Environment,
  type HttpRequest,
  type HttpResponse,
  type Listener,
  ManyFields,
  type ProxiedClient,
  type Timer,
  TurnBudget,
  assert,
  isLoopback,
  sleep,
} from "@kvs/env/internal";
import {
  type GatewayHost,
  HELLO_BYTES_MAX,
  TracedExecutor,
  WIRE_PATH,
  authorized,
} from "@kvs/protocol/internal";
import { Access } from "../access/access.ts";
import { type Accounts } from "../accounts/account-view.ts";
import { auditGuard } from "../audit/audit-guard.ts";
import { AuditLog } from "../audit/audit-log.ts";
import { type MetricFamily, formatMetrics } from "../base/metrics.ts";
import { type PeerListener } from "../base/peer-listener.ts";
import { type Service } from "../base/service.ts";
import { WebOrigins, originIn } from "../base/web-origins.ts";
import { ClientConnection, type ConnectionHost } from "../connection/client-connection.ts";
import { CURSOR_PAUSE_MS, DRAIN_POLL_MS, shuttingDown } from "../connection/shutdown.ts";
import { OpenDatabases } from "../connection/open-databases.ts";
import { AnswerFlusher } from "../connection/outbox.ts";
import { ConsoleSite, isConsoleRequest } from "../gateway/console-site.ts";
import { type GatewayDependencies } from "../gateway/gateway-dependencies.ts";
import { Gateways } from "../gateway/gateways.ts";
import { HttpApi, answerToUnread, isApiRequest } from "../gateway/http-api.ts";
import { isForwarded } from "../gateway/http-forwarding.ts";
import { AddressGate } from "../limits/address-gate.ts";
import { Admission } from "../limits/admission.ts";
import { CONNECTIONS_BEYOND_LIMIT, ConnectionSlots } from "../limits/connection-slots.ts";
import { Eviction } from "../limits/eviction.ts";
import { Limiter } from "../limits/limiter.ts";
import { Owners } from "../limits/owners.ts";
import { PROXY_NEEDS_LOGIN, ProxyGuard } from "../limits/proxy-guard.ts";
import { RuledCallers } from "../limits/ruled-callers.ts";
import { resolveRuledLimits } from "../limits/ruled-limits.ts";
import { HttpLogin } from "../login/http-login.ts";
import { Logins } from "../login/logins.ts";
import { accountsOf } from "../nodes/accounts-of.ts";
import { SoleNode } from "../nodes/cluster-control.ts";
import { type NodeRole, roleOf } from "../nodes/node-role.ts";
import { type HealthReport, reportHealth } from "../observe/health.ts";
import { answerHttp, refuseAddress, refusePage, refuseProxied } from "../observe/http-routes.ts";
import { NodeMonitor } from "../observe/node-monitor.ts";
import { ServerMetrics, addClusterMetrics, addDatabaseMetrics } from "../observe/server-metrics.ts";
import { verifyStatusOf } from "../observe/verify-health.ts";
import { drainClients } from "../operations/drain.ts";
import { OperationRegistry } from "../operations/operation-registry.ts";
import { OperationRequests } from "../operations/operation-requests.ts";
import { TenantService } from "../tenants/tenant-service.ts";
import { nodeNameOf } from "../tls/node-identity.ts";
import { amongNodes } from "../tls/node-network.ts";
import { TlsListener } from "../tls/tls-listener.ts";
import { AccountRequests } from "./account-requests.ts";
import { type ServerOptions, type ServerSettings, resolveOptions } from "./server-options.ts";
import { servicesOf } from "./services.ts";

/** How often deadlines, idle cursors and silent connections are looked for. */
const SWEEP_MS = 250;
/** A wait for memory counts as stuck after this time. Clients consider a silent server dead after 5 s. */
const VAIN_MS = 2000;
/** A sweep that is later than this means that the server stalled, not its clients. */
const STALL_MS = 2000;
/**
 * What a connection may send until its HELLO is whole: four times the longest, so that one that is a
 * little too long is answered and not cut off, and no more than one read of a socket.
 */
const FIRST_FRAME_BYTES_MAX: number = 4 * HELLO_BYTES_MAX;
/** How many refused web pages are logged, once each. Without a bound they could fill the log. */
const REFUSED_PAGES_MAX = 100;
/**
 * Requests that clients sent before they learned of the shutdown arrive within about this time. The server refuses
 * them, because cutting the connection would leave their outcome unknown.
 */
const LATE_REQUESTS_MS = 100;
/**
 * An idle socket of HTTP stays this much longer than `idleTimeoutMs`. A load balancer with the same timeout then closes first,
 * and never sends a request into a socket that is being closed.
 */
const BALANCER_MARGIN_MS = 15_000;
/** The prefix of the HTTP calls that only nodes make. */
const NODE_PATHS = "/cluster/";

/**
 * Serves the given databases to clients, and passes the connections of other nodes on to `peers`.
 *
 * @example
 * ```ts
 * const server = await Server.start(environment, { databases, port: 0 });
 * // … clients connect to kvs://127.0.0.1:<server.port>/NAME
 * await server.close();
 * ```
 */
export class Server extends ManyFields implements AsyncDisposable {
  readonly #environment: Environment;
  readonly #settings: ServerSettings;
  readonly #role: NodeRole;
  readonly #services: readonly Service[];
  readonly #databases: OpenDatabases;
  readonly #admission: Admission;
  readonly #audit: AuditLog | undefined;
  readonly #metrics = new ServerMetrics();
  readonly #systemMetrics: ServerOptions["systemMetrics"];
  readonly #monitor: NodeMonitor;
  readonly #host: ConnectionHost;
  /** By connection id. */
  readonly #clients = new Map<string, ClientConnection>();
  readonly #peers: PeerListener | undefined;
  readonly #origins: WebOrigins;
  readonly #limiter: Limiter;
  readonly #slots: ConnectionSlots;
  readonly #ruled: RuledCallers;
  readonly #eviction: Eviction;
  readonly #gate: AddressGate;
  readonly #proxyGuard: ProxyGuard;
  readonly #logins: Logins;
  readonly #access: Access;
  /** Absent on a server whose databases are a program's own. */
  readonly #tenants: TenantService | undefined;
  readonly #httpLogin: HttpLogin;
  readonly #tlsListener: TlsListener | undefined;
  readonly #gateways: Gateways;
  /** Absent if the server has no HTTP API. It makes one at the first request. */
  readonly #makeHttpApi: (() => HttpApi) | undefined;
  #httpApi: HttpApi | undefined;
  readonly #console: ConsoleSite | undefined;
  /** Refused web pages that were logged. */
  readonly #refusedPages = new Set<string>();
  #listener: Listener | undefined;
  #sweepTimer: Timer | undefined;
  /** Since when there has been a wait for memory while no long frame holds any. */
  #inVainSinceMs: number | undefined;
  #closing: Promise<void> | undefined;
  #isDraining = false;

  private constructor(environment: Environment, options: ServerOptions) {
    super();
    this.#environment = environment;
    this.#settings = resolveOptions(options, environment.memory);
    this.#peers = options.peers;
    this.#systemMetrics = options.systemMetrics;
    this.#origins = new WebOrigins(options.allowedOrigins ?? []);
    const { limits, nodeId } = this.#settings;
    const control = options.clusterControl ?? new SoleNode(nodeId, () => this.#address());
    this.#role = roleOf(control, options.version);
    const audit = options.audit && new AuditLog(environment, options.audit, nodeId);
    this.#audit = audit;
    audit?.addMetrics(this.#metrics.registry);
    this.#databases = new OpenDatabases(options.databases, limits.databasesMax);
    this.#admission = new Admission(limits.requestsMax, limits.bytesMax);
    const accounts = accountsOf(options.databases, options.clusterControl, options.peers);
    this.#logins = this.#makeLogins(accounts);
    this.#ruled = this.#makeRuledCallers(options, accounts);
    const access = new Access({
      environment,
      accounts,
      isLoginNeeded: () => this.#logins.isNeeded,
      ruledGuard: this.#ruled.guard,
    });
    this.#access = access;
    this.#httpLogin = new HttpLogin(this.#logins, (principal, operation) =>
      access.authorise(principal, { operation }),
    );
    const operations = new OperationRegistry(environment.clock, nodeId, options.databases);
    this.#tenants = accounts && this.#makeTenants(options, accounts, operations);
    const owners = new Owners(accounts, this.#admission, environment);
    this.#eviction = new Eviction({
      environment,
      owners,
      operations,
      metrics: this.#metrics.registry,
      cutHttpOf: (owner) => this.#listener?.cutHttpOf?.(owner),
    });
    this.#limiter = this.#makeLimiter(options, accounts, owners);
    this.#slots = new ConnectionSlots(this.#settings.limits.connectionsMax, ({ principal }) =>
      access.authorise(principal, { operation: "killOperation" }),
    );
    this.#host = this.#makeHost(options, accounts, operations, owners);
    const [{ tls }, { registry }] = [options, this.#metrics];
    this.#tlsListener = tls && new TlsListener({ environment, tls, registry, audit });
    this.#gate = this.#makeGate(options);
    this.#proxyGuard = this.#makeProxyGuard(options);
    const shared = this.#sharedWithGateways(options, accounts);
    this.#gateways = new Gateways(shared);
    this.#makeHttpApi = this.#httpApiMaker(shared, options);
    this.#console = options.consoleFiles && new ConsoleSite(environment, options.consoleFiles);
    this.#services = servicesOf({
      clock: environment.clock,
      trace: environment.trace,
      role: this.#role,
      databases: options.databases,
      accounts,
      tenants: this.#tenants,
      verify: options.verify,
    });
    this.#addMetrics(options);
    this.#monitor = this.#makeMonitor(options);
  }

  #makeHost(
    options: ServerOptions,
    accounts: Accounts | undefined,
    operations: OperationRegistry,
    owners: Owners,
  ): ConnectionHost {
    const environment = this.#environment;
    const { limits, nodeId } = this.#settings;
    return {
      operations,
      limiter: this.#limiter,
      slots: this.#slots,
      idleCursors: owners.idleCursors,
      logins: this.#logins,
      accounts,
      environment,
      nodeId,
      cluster: this.#role,
      access: this.#access,
      guards: this.#makeGuards(options, accounts, operations, owners),
      limits,
      databases: this.#databases,
      admission: this.#admission,
      metrics: this.#metrics,
      compression: options.compression,
      flusher: new AnswerFlusher(environment.clock),
      budget: TurnBudget.of(environment.clock),
      isClosing: () => this.#closing !== undefined,
      find: (connectionId) => this.#clients.get(connectionId),
      onReleased: ({ connectionId }) => {
        this.#clients.delete(connectionId);
        this.#tlsListener?.forget(connectionId);
      },
      crash: (error) => this.#crash(error),
    };
  }

  #makeLogins(accounts: Accounts | undefined): Logins {
    return new Logins(this.#environment, {
      accounts,
      options: this.#settings.login,
      isExposed: this.#settings.isExposed,
      audit: this.#audit,
      status: () => this.#role.status(),
    });
  }

  #makeRuledCallers({ ruledLimits }: ServerOptions, accounts: Accounts | undefined): RuledCallers {
    return new RuledCallers(
      this.#environment.clock,
      resolveRuledLimits(ruledLimits),
      (principal) => accounts?.limitsOf(principal)?.bytesPerSecond,
    );
  }

  #makeLimiter(options: ServerOptions, accounts: Accounts | undefined, owners: Owners): Limiter {
    const meters = this.#tenants?.meters;
    const { connectionsMax } = this.#settings.limits;
    const counted = { ...options, accounts, tenants: accounts, meters, owners, connectionsMax };
    const [eviction, ruled] = [
      this.#eviction,
      { limits: this.#ruled.limits, access: this.#access },
    ];
    return new Limiter(this.#environment.clock, this.#metrics.registry, {
      ...counted,
      eviction,
      ruled,
    });
  }

  #makeMonitor({ diagnostics, resourceUsage, httpGateway, version }: ServerOptions): NodeMonitor {
    return new NodeMonitor({
      clock: this.#environment.clock,
      registry: this.#metrics.registry,
      cluster: this.#role,
      health: async () => ({ ...(await this.health()), version }),
      diagnostics: async () => ({
        ...diagnostics?.(),
        metrics: formatMetrics(await this.collectMetrics()),
      }),
      resourceUsage,
      audit: this.#audit,
      trace: this.#environment.trace,
      keepsHistory: (resourceUsage ?? httpGateway) !== undefined,
    });
  }

  #makeTenants(
    { tls }: ServerOptions,
    accounts: Accounts,
    operations: OperationRegistry,
  ): TenantService {
    return new TenantService({
      environment: this.#environment,
      amongNodes: amongNodes(this.#environment, tls),
      accounts,
      access: this.#access,
      operations,
      cluster: this.#role,
      addresses: () => ({
        mongodbHosts: this.#gateways.addressesOf("mongodb"),
        isEncrypted: tls !== undefined,
      }),
    });
  }

  /** From the wire inwards. */
  #makeGuards(
    { authorize }: ServerOptions,
    accounts: Accounts | undefined,
    operations: OperationRegistry,
    owners: Owners,
  ): ConnectionHost["guards"] {
    const [environment, audit, access] = [this.#environment, this.#audit, this.#access];
    const { tracer } = environment;
    return [
      tracer &&
        ((inner, { database }) => new TracedExecutor(inner, { tracer, database, kind: "server" })),
      audit && auditGuard(environment.clock, audit),
      access.guard,
      authorize && ((inner, { database }) => authorized(inner, database, authorize)),
      owners.guard,
      new AccountRequests(environment.clock, access, accounts, this.#tenants).guard,
      new OperationRequests(
        operations,
        access,
        () => this.#role.status().nodeName,
        (request, { principal }) =>
          request.type === "verifyStatus"
            ? verifyStatusOf(this.#role, access.authorise(principal, { operation: "verify" }))
            : this.#monitor.answer(request),
      ).guard,
    ];
  }

  #httpApiMaker(
    shared: GatewayDependencies,
    { httpGateway: load }: ServerOptions,
  ): (() => HttpApi) | undefined {
    return (
      load &&
      (() => new HttpApi({ ...shared, limiter: this.#limiter, origins: this.#origins, load }))
    );
  }

  #sharedWithGateways(
    { databases, tls }: ServerOptions,
    accounts: Accounts | undefined,
  ): GatewayDependencies {
    return {
      ...this.#host,
      access: this.#access,
      provider: databases,
      accounts,
      listensOn: this.#settings.host,
      gate: this.#gate,
      tlsListener: this.#tlsListener,
      amongNodes: amongNodes(this.#environment, tls),
    };
  }

  #makeGate(options: ServerOptions): AddressGate {
    return new AddressGate({
      environment: this.#environment,
      metrics: this.#metrics.registry,
      cluster: options.clusterControl,
      nodeId: this.#settings.nodeId,
      audit: this.#audit,
      rules: options.networks,
      connections: options.addressLimits?.connections,
      logins: this.#logins,
    });
  }

  #makeProxyGuard({ insecure }: ServerOptions): ProxyGuard {
    return new ProxyGuard({
      trace: this.#environment.trace,
      logins: this.#logins,
      isOpenBySetting: insecure === true || this.#settings.login.mode === "optional",
    });
  }

  #addMetrics({ databases }: ServerOptions): void {
    this.#addGauges();
    const { registry } = this.#metrics;
    this.#logins.log.addMetrics(registry);
    addClusterMetrics(registry, this.#role);
    for (const service of this.#services) service.addMetrics(registry);
    addDatabaseMetrics(registry, databases);
  }

  /**
   * Listens, and serves until `close`.
   *
   * @throws {KvsError} `SERVER_INSECURE`; `BAD_OPTION` for a malformed origin; `AUDIT_UNAVAILABLE`; `NET_…` as
   *   `Network.listen`.
   */
  static async start(environment: Environment, options: ServerOptions): Promise<Server> {
    const server = new Server(environment, options);
    await server.#audit?.open();
    try {
      await server.#logins.start();
      await server.#listen();
    } catch (error) {
      await server.#audit?.close();
      throw error;
    }
    server.#logins.sweep();
    return server;
  }

  /** The port in use. */
  get port(): number {
    assert(this.#listener !== undefined, "a started server listens");
    return this.#listener.port;
  }

  /** Through it, a gateway serves another protocol under this server's rules. `close` closes its port, too. */
  get gatewayHost(): GatewayHost {
    return this.#gateways;
  }

  /** Whether clients must log in at present. */
  get needsLogin(): boolean {
    return this.#logins.isNeeded;
  }

  /** Connections that are open. */
  get connectionCount(): number {
    return this.#clients.size;
  }

  /** What `GET /health` answers. */
  health(): Promise<HealthReport> {
    const { nodeId, probes, limits } = this.#settings;
    const isFull = this.#clients.size >= limits.connectionsMax;
    const isAtLimit = isFull || !this.#admission.hasCapacity;
    const cluster = this.#role.status();
    const isClosing = this.#closing !== undefined;
    const security = { certificate: this.#tlsListener?.status, insecure: this.#openParts() };
    const services = this.#services.flatMap((service) => service.health() ?? []);
    const facts = { nodeId, cluster, isClosing, isAtLimit, audit: this.#audit, services };
    const { isClaimed } = this.#role;
    return reportHealth({ ...facts, ...security, isClaimed }, probes);
  }

  /** What `GET /metrics` answers, without the metrics of the option `systemMetrics`. */
  metrics(): string {
    return this.#metrics.registry.render();
  }

  /** All that `GET /metrics` answers, as plain data. */
  async collectMetrics(): Promise<MetricFamily[]> {
    const system = (await this.#systemMetrics?.()) ?? [];
    return [...this.#metrics.registry.collect(), ...system];
  }

  /**
   * Call it before a read replica shuts down. It sends the clients to other nodes, and waits up to 15 s for their cursors.
   * `/ready` fails from then on, and requests are still served.
   */
  drain(): Promise<void> {
    this.#isDraining = true;
    return drainClients({
      clock: this.#environment.clock,
      operations: this.#host.operations,
      dismissDrivers: () => this.#gateways.drain(),
      unlist: () => {
        if (this.#role.type === "read-replica") this.#role.unlist();
        return this.#clients.size > 0 || this.#httpApi !== undefined;
      },
    });
  }

  /**
   * Refuses new connections and requests, waits up to `closeGraceMs` for requests in flight and cursors being read,
   * then disconnects the clients and closes the databases. A second call waits for the first.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The address as `host:port`. */
  #address(): string {
    const { host } = this.#settings;
    return `${host.includes(":") ? `[${host}]` : host}:${this.port}`;
  }

  /** What other machines can do, and would not without `insecure`. */
  #openParts(): string[] {
    if (isLoopback(this.#settings.host)) return [];
    const parts: string[] = [];
    if (this.#tlsListener?.serverTls.acceptsPlain !== false) {
      parts.push("encryption and node certificates are not required");
    }
    if (!this.#logins.isNeeded) parts.push("clients do not have to log in");
    return parts;
  }

  async #listen(): Promise<void> {
    const tls = this.#tlsListener;
    const { host, port, limits } = this.#settings;
    this.#listener = await this.#environment.network.listen({
      host,
      port,
      ...(tls && { tls: tls.serverTls, refusalOf: (arrival) => tls.refusalOf(arrival) }),
      maxFrameBytes: limits.frameBytesMax,
      maxFirstFrameBytes: Math.min(FIRST_FRAME_BYTES_MAX, limits.frameBytesMax),
      connectionsMax: limits.connectionsMax + CONNECTIONS_BEYOND_LIMIT,
      handshakeTimeoutMs: limits.handshakeTimeoutMs,
      idleTimeoutMs: limits.idleTimeoutMs + BALANCER_MARGIN_MS,
      admitSocket: (from) => this.#gate.admitToHttp(from),
      clientOf: (arrival, headers) => this.#clientOf(arrival, headers),
      acceptsHeaders: (headers, path) => this.#acceptsHandshake(headers, path),
      acceptsPath: (path) => {
        const isKnown = path === WIRE_PATH || this.#peers?.isPeerPath(path) === true;
        return isKnown && this.#closing === undefined;
      },
      connection: (connection) => {
        const isNode = connection.path !== WIRE_PATH;
        this.#slots.add(connection, isNode ? "node" : "client");
        if (isNode) {
          this.#peers!.acceptPeer(connection, this.#logins.joinGuard(connection));
          return;
        }
        this.#metrics.connections.add();
        const client = new ClientConnection(this.#host, connection);
        this.#clients.set(client.connectionId, client);
        tls?.watch(client.connectionId, { connection, end: (error) => client.end(error) });
      },
      http: (request) => this.#routeHttp(request),
      asksAboutBodies: true,
    });
    tls?.open(this.#listener);
    this.#scheduleSweep();
    const { trace } = this.#environment;
    trace.event("info", "server", "the server is listening", { host, port: this.port });
    const open = this.#openParts().join("; ");
    if (open !== "") trace.event("warn", "server", "the server is insecure", { host, open });
  }

  /** As `ListenOptions.clientOf`. Without TLS, the paths of nodes need no login. So a proxy's clients may not open them. */
  #clientOf(
    arrival: Arrival,
    headers: ReadonlyMap<string, string>,
  ): ProxiedClient | undefined | false {
    if (!this.#proxyGuard.admitsClient(headers, arrival)) return false;
    const client = this.#gate.clientOf(arrival.remote.host, headers);
    if (arrival.path === WIRE_PATH) return client;
    return client === undefined && this.#proxyGuard.admitsNode(headers, arrival) && undefined;
  }

  /** Without TLS, the paths of nodes need no login. So no web page may open them, whatever its origin. */
  #acceptsHandshake(headers: ReadonlyMap<string, string>, path: string): boolean {
    if (this.#origins.mayConnect(headers)) {
      return originIn(headers) === undefined || this.#peers?.isPeerPath(path) !== true;
    }
    this.#tellOfPage(headers);
    return false;
  }

  #routeHttp(arrived: HttpRequest): HttpResponse | Promise<HttpResponse> {
    const request = this.#gate.requestOfClient(arrived, isForwarded(arrived));
    if (request === undefined) return refuseAddress();
    if (request.path !== "/ready" && !this.#proxyGuard.admitsClient(request.headers, arrived))
      return refuseProxied(PROXY_NEEDS_LOGIN);
    if (this.#makeHttpApi && isApiRequest(request) && this.#origins.mayAsk(request))
      return (this.#httpApi ??= this.#makeHttpApi()).answer(request);
    if (request.unreadBody === undefined)
      return this.#limiter.answerHttp(request, () => this.#answerHttp(request));
    // Outside the API only nodes send long bodies. Without TLS they cannot prove who they are, so all others have one share.
    const isStranger = this.#logins.isNeeded && nodeNameOf(request.identity) === undefined;
    return answerToUnread(request.unreadBody, isStranger ? "callers without a login" : undefined);
  }

  /** Answers what another node asks. Nodes do not come through a proxy, and its clients must not pass for them. */
  #answerNode(request: HttpRequest): Promise<HttpResponse> | undefined {
    if (request.proxy !== undefined || !request.path.startsWith(NODE_PATHS)) return undefined;
    if (!this.#proxyGuard.admitsNode(request.headers, request)) return undefined;
    let answer = this.#gateways.answerNode(request);
    for (const service of this.#services) answer ??= service.answerNode(request);
    return answer;
  }

  async #answerHttp(request: HttpRequest): Promise<HttpResponse> {
    const { headers } = request;
    if (this.#console && isConsoleRequest(request)) return this.#console.answer(request);
    if (!this.#origins.mayAsk(request)) {
      this.#tellOfPage(headers);
      return refusePage();
    }
    const toNode = this.#answerNode(request);
    if (toNode !== undefined) return toNode;
    const answer = await answerHttp(request, {
      refusalOf: (operation) => this.#httpLogin.refusalOf(request, operation),
      health: () => this.health(),
      cluster: () => {
        this.#role.noteQuery(request.query);
        return { ...this.#role.status(), ...this.#gateways.status(request.query) };
      },
      notReady: () => this.#notReady(),
      metrics: async () => formatMetrics(await this.collectMetrics()),
    });
    const forPage = this.#origins.headersFor(headers);
    return { ...answer, headers: new Map([...(answer.headers ?? []), ...forPage]) };
  }

  /** Logs a refused web page, because browsers do not show the reason. */
  #tellOfPage(headers: ReadonlyMap<string, string>): void {
    const page = originIn(headers) ?? headers.get("host") ?? "";
    if (this.#refusedPages.has(page) || this.#refusedPages.size >= REFUSED_PAGES_MAX) return;
    this.#refusedPages.add(page);
    const message =
      "a request from a web page was refused; to allow the page, add its origin to allowed_origins";
    this.#environment.trace.event("warn", "server", message, { page: page.slice(0, 200) });
  }

  #notReady(): Promise<string | undefined> {
    const isClosing = this.#closing !== undefined || this.#isDraining;
    return isClosing ? Promise.resolve("closing") : this.#role.whyNotReady();
  }

  #scheduleSweep(): void {
    const { clock } = this.#environment;
    const beforeMs = clock.monotonicMs();
    this.#sweepTimer = clock.schedule(SWEEP_MS, () => {
      const nowMs = clock.monotonicMs();
      // After standing still the server first reads what clients sent meanwhile.
      const stoodStill = nowMs - beforeMs > STALL_MS;
      if (!stoodStill) for (const client of this.#clients.values()) client.sweep(nowMs);
      if (!stoodStill) this.#gateways.sweep(nowMs);
      if (!stoodStill) this.#httpApi?.sweep(nowMs);
      this.#tlsListener?.sweep(nowMs);
      if (this.#closing === undefined) {
        this.#logins.sweep();
        this.#monitor.sweep(nowMs);
        for (const service of this.#services) service.sweep(nowMs);
      }
      if (!stoodStill) this.#ruled.sweep(nowMs);
      this.#limiter.sweep();
      this.#eviction.sweep();
      this.#host.operations.sweep(nowMs);
      this.#gate.sweep(nowMs);
      this.#sweepMemory(nowMs);
      this.#scheduleSweep();
    });
  }

  /**
   * Admits the first waiter for memory if no long frame holds any. The memory then belongs to sorted cursors and unread
   * answers, which clients may keep as long as they like, and the first waiter blocks all others.
   */
  #sweepMemory(nowMs: number): void {
    const { memory } = this.#environment;
    if (memory === undefined) return;
    const isInVain =
      memory.waitingCount > 0 &&
      !this.#gateways.hasLongMessage &&
      this.#httpApi?.hasLongMessage !== true &&
      ![...this.#clients.values()].some((each) => each.hasLongFrame);
    this.#inVainSinceMs = isInVain ? (this.#inVainSinceMs ?? nowMs) : undefined;
    if (this.#inVainSinceMs === undefined || nowMs - this.#inVainSinceMs < VAIN_MS) return;
    this.#inVainSinceMs = nowMs;
    memory.admitFirst();
  }

  async #close(): Promise<void> {
    await Promise.resolve(); // so that `#closing` is set before anything looks at it
    const { trace, clock } = this.#environment;
    trace.event("info", "server", "the server is shutting down", {
      connections: this.#clients.size,
    });
    for (const client of this.#clients.values()) client.drain();
    const gatewaysClosed = this.#gateways.close();
    const beganMs = clock.monotonicMs();
    const deadlineMs = beganMs + this.#settings.limits.closeGraceMs;
    const isAwaited = (): boolean => {
      if (this.#admission.requests > 0) return true;
      const nowMs = clock.monotonicMs();
      if (this.#clients.size > 0 && nowMs < beganMs + LATE_REQUESTS_MS) return true;
      const clients = [...this.#clients.values()];
      return clients.some((client) => client.isReadSince(nowMs - CURSOR_PAUSE_MS));
    };
    const isCompressing = (): boolean =>
      [...this.#clients.values()].some((client) => client.isCompressing);
    while (isAwaited() && clock.monotonicMs() < deadlineMs) await sleep(clock, DRAIN_POLL_MS);
    for (const client of this.#clients.values()) client.end(shuttingDown());
    while (isCompressing() && clock.monotonicMs() < deadlineMs) await sleep(clock, DRAIN_POLL_MS);
    if (this.#httpApi !== undefined) await this.#httpApi.close();
    await this.#listener?.close();
    if (gatewaysClosed !== undefined) await gatewaysClosed;
    await this.#release();
    trace.event("info", "server", "the server has shut down", {
      abandoned: this.#admission.requests,
    });
  }

  /** Closes what the server holds, once it has no client any more. */
  async #release(): Promise<void> {
    for (const service of this.#services) {
      const closed = service.close();
      if (closed !== undefined) await closed;
    }
    this.#sweepTimer?.cancel();
    this.#eviction.close();
    this.#access.close();
    this.#tlsListener?.close();
    await this.#databases.close().finally(() => this.#audit?.close());
  }

  /** Rethrows a broken invariant outside of any handler, so that it ends the process. */
  #crash(error: unknown): void {
    this.#environment.clock.defer(() => {
      throw error;
    });
  }

  #addGauges(): void {
    const { registry } = this.#metrics;
    registry.gauge("kvs_connections", () => this.#clients.size);
    registry.total(
      "kvs_connections_silent_total",
      () => (this.#listener?.silentCount ?? 0) + this.#metrics.silentConnections,
    );
    registry.gauge("kvs_databases", () => this.#databases.count);
    registry.gauge("kvs_requests_waiting", () => this.#admission.requests);
    registry.gauge("kvs_requests_waiting_bytes", () => this.#admission.bytes);
    const { memory } = this.#environment;
    if (memory !== undefined) {
      registry.gauge("kvs_memory_limit_bytes", () => memory.limitBytes);
      registry.gauge("kvs_memory_used_bytes", () => memory.usedBytes);
      registry.gauge("kvs_memory_waiting", () => memory.waitingCount);
    }
    registry.gauge("kvs_cursors", () => {
      let count = 0;
      for (const client of this.#clients.values()) count += client.cursorCount;
      return count;
    });
    registry.gauge("kvs_client_transactions", () => {
      let count = 0;
      for (const client of this.#clients.values()) count += client.transactionCount;
      return count;
    });
  }
}

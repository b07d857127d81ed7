/**
 * A model of Kubernetes and of one cluster's members, in which each controller, pod and node moves when a seed says so. It is
 * stricter than the real cluster in one way: its leader refuses no removal, so the operator's own caution is what is tested.
 */
import { type Random, assert } from "@kvs/env/internal";
import {
  DIGEST_ANNOTATION,
  type Manifest,
  START_ANNOTATION,
  TEMPLATE_ANNOTATION,
  variablesIn,
} from "../src/manifests.ts";
import { type Action, type Step, nextStep, termsOf } from "../src/next-step.ts";
import type {
  Certificates,
  ClaimState,
  KeptObject,
  NodeAnswer,
  Observed,
  PodState,
  Start,
  VariableDigests,
} from "../src/observed.ts";
import {
  API_VERSION,
  CLUSTER_SPEC,
  type ClusterRecord,
  type ClusterSpec,
  type KvsCluster,
} from "../src/resources.ts";

export const GIB: number = 2 ** 30;
/** No pod starts with this image. */
export const BROKEN_IMAGE = "kvs:broken";

export function clusterOf(spec: object = {}): KvsCluster {
  return {
    apiVersion: API_VERSION,
    kind: "KvsCluster",
    metadata: { name: "shop", namespace: "default", uid: "uid", generation: 1 },
    spec: CLUSTER_SPEC.parse({ image: "kvs:1", storage: { size: "1Gi" }, ...spec }) as ClusterSpec,
  };
}

interface Template {
  readonly start: Start;
  readonly template: string;
  readonly image: string;
}

interface StatefulSet extends Template {
  readonly size: number;
  readonly variables: VariableDigests | undefined;
  readonly resourceVersion: string;
}

interface Pod extends Template {
  readonly uid: string;
  readonly createdAtMs: number;
  isRunning: boolean;
  isTerminating: boolean;
  /** Whether the operator's requests fail although the node works. */
  isHidden: boolean;
  /** The last term that the node has heard of. */
  term: number;
}

interface Claim {
  readonly uid: string;
  /** `undefined` while the volume is empty. */
  data: { readonly id: number; log: number } | undefined;
  bytes: number;
  /** An expansion that has not ended. */
  expansion?: Partial<ClaimState>;
  isLost: boolean;
  /** Whether the machine with the volume is down, so that no pod runs there. */
  isStranded: boolean;
  isTerminating: boolean;
  isLeaving: boolean;
}

interface Member {
  readonly id: number;
  readonly ordinal: number;
  /** Whether it has joined when its pod was about to go. A cluster of one is then down until that pod is back. */
  readonly isLate: boolean;
  isVoter: boolean;
  isLeaving: boolean;
}

export class World {
  cluster: KvsCluster;
  set: StatefulSet | undefined;
  readonly pods = new Map<number, Pod>();
  readonly claims = new Map<number, Claim>();
  members: Member[] = [];
  leader: Member | undefined;
  record: ClusterRecord = {};
  /** The newest acknowledged write. */
  committed = 0;
  hasLogin = false;
  nowMs = 0;
  /** The digest of the variables from Secrets. */
  variables: string | undefined;
  /** The steps that had an effect. */
  readonly steps: Step[] = [];
  readonly #random: Random;
  readonly #objects = new Map<string, KeptObject>();
  /** The StatefulSet in the cache of its controller, which may be behind. */
  #cachedSet: StatefulSet | undefined;
  #hasAuthority = false;
  #certificates: Certificates | undefined;
  #term = 0;
  #lastId = 0;

  constructor(random: Random, spec: object = {}) {
    this.#random = random;
    this.cluster = clusterOf(spec);
  }

  change(spec: Partial<ClusterSpec>): void {
    this.cluster = { ...this.cluster, spec: { ...this.cluster.spec, ...spec } };
  }

  /** Lets everything move until the operator has nothing to do, or for `passes`. @returns The operator's last word. */
  settle(passes = 400): Step {
    for (let left = passes; ; left--) {
      for (let moves = 0; moves < 12; moves++) this.move();
      this.repair();
      const step = this.operate(false);
      if (step.type === "none" || left === 0) return step;
    }
  }

  /** One pass of the operator. If it is unlucky, the world moves before its request arrives, or it is killed halfway. */
  operate(isUnlucky: boolean): Step {
    const step = nextStep(this.cluster, this.observe());
    if (step.type === "wait" || step.type === "none") return step;
    if (isUnlucky) this.move();
    if (isUnlucky && this.#random.below(2) === 0) {
      if (step.type === "set-login") this.hasLogin = true; // killed before it has written that down
      return step;
    }
    this.steps.push(step);
    this.#act(step);
    this.#check();
    return step;
  }

  /** One move of Kubernetes or of the database. */
  move(): void {
    const ordinal = this.#random.below(Math.max(this.set?.size ?? 0, ...this.claims.keys()) + 1);
    const moves = [
      () => (this.#cachedSet = this.set),
      () => this.#controlPod(ordinal),
      () => this.#runPod(ordinal),
      () => this.#replicate(ordinal),
      () => this.#lead(),
    ];
    moves[this.#random.below(moves.length)]!();
    this.#check();
  }

  /** A failure at a node, if the cluster can bear it. So whatever it loses afterwards is the operator's fault. */
  fail(): void {
    const ordinal = this.#random.below(this.set?.size ?? 1);
    const [pod, claim] = [this.pods.get(ordinal), this.claims.get(ordinal)];
    if (pod === undefined || claim === undefined) return;
    const harmless = [
      () => (pod.isHidden = true),
      () => (claim.isTerminating ||= this.cluster.spec.nodes >= 3 && this.#canBear(ordinal)),
    ];
    const failures = [
      () => undefined, // the process crashes
      () => this.pods.delete(ordinal),
      () => (claim.data = undefined),
      () => Object.assign(claim, { data: undefined, isLost: true }),
    ];
    const choice = this.#random.below(harmless.length + failures.length);
    if (choice < harmless.length) harmless[choice]!();
    else if (this.#canBear(ordinal)) {
      pod.isRunning = false;
      failures[choice - harmless.length]!();
    }
  }

  /** Takes the machine of a node down, if the cluster can bear it. */
  strand(ordinal: number): void {
    const [pod, claim] = [this.pods.get(ordinal), this.claims.get(ordinal)];
    if (pod === undefined || claim === undefined || !this.#canBear(ordinal)) return;
    pod.isRunning = false;
    claim.isStranded = true;
  }

  /** Brings the machines back that are down. Nobody repairs that of the last node if the specification has no use for it. */
  repair(): void {
    const last = Math.max(...this.claims.keys());
    for (const [ordinal, claim] of this.claims)
      claim.isStranded &&= ordinal === last && ordinal >= this.cluster.spec.nodes;
  }

  observe(): Observed {
    const pods = [...this.pods].map(
      ([ordinal, pod]) => [ordinal, this.#podState(ordinal, pod)] as const,
    );
    const claims = [...this.claims].map(([ordinal, claim]): [number, ClaimState] => [
      ordinal,
      {
        ...claim,
        name: `data-shop-${ordinal}`,
        requestedBytes: claim.bytes,
        capacityBytes: claim.bytes,
        expansionProblem: undefined,
        resizePendingSinceMs: undefined,
        ...claim.expansion,
      },
    ]);
    const loginIn = (name: string) =>
      this.#objects.has(`Secret/shop-${name}`)
        ? { username: name, password: "secret", id: name, isAdministrator: false }
        : undefined;
    return {
      nowMs: this.nowMs,
      record: this.record,
      objects: new Map(this.#objects),
      members: {
        set: this.set && { ...this.set, claimSize: "1Gi" },
        pods: new Map(pods),
        claims: new Map(claims),
      },
      replicas: { set: undefined, pods: new Map(), claims: new Map() },
      zones: {},
      isIpv6: false,
      variables: { member: this.variables, replica: this.variables },
      authority: this.#hasAuthority
        ? { certificate: "authority", expiresAtMs: Infinity }
        : undefined,
      certificates: this.#certificates,
      logins: {
        connection: loginIn("connection"),
        administrator: loginIn("administrator"),
        other: undefined,
        newPassword: "secret",
      },
      failures: new Map(),
    };
  }

  #podState(ordinal: number, pod: Pod): PodState {
    const member = this.#memberAt(ordinal);
    const isListening = pod.isRunning && member !== undefined;
    const isReady = isListening && pod.term === this.#term && this.#logOf(member) > 0;
    const answer = isListening && !pod.isHidden ? this.#answerOf(member, pod) : undefined;
    return {
      ...pod,
      name: `shop-${ordinal}`,
      isScheduled: true,
      isReady,
      problem: undefined,
      answer,
    };
  }

  #answerOf({ id }: Member, { term }: Pod): NodeAnswer {
    const leader = term === this.#term ? this.leader : undefined;
    return {
      nodeId: id,
      site: "primary",
      siteState: undefined,
      term,
      leaderName: leader && `shop-${leader.ordinal}`,
      commitIndex: this.committed,
      // The leader takes a while to notice that a member is silent, so the operator must not rely on it.
      members: this.members.map((member) => ({
        id: member.id,
        name: `shop-${member.ordinal}`,
        role: member.isVoter ? "voter" : "learner",
        isActive: true,
        matchIndex: this.#logOf(member),
      })),
      volume: undefined,
      isBackupFailing: false,
    };
  }

  #act(action: Action): void {
    const find = <T extends { readonly uid: string }>(
      among: Map<number, T>,
      { uid }: { readonly uid: string },
    ): Partial<T> => [...among.values()].find((each) => each.uid === uid) ?? {};
    const effects: { [Type in Action["type"]]: (action: Action & { type: Type }) => unknown } = {
      apply: ({ manifest }) => this.#apply(manifest),
      record: ({ record }) => (this.record = { ...this.record, ...record }),
      "make-authority": () => (this.#hasAuthority = true),
      issue: ({ holders: { member: holders } }) => {
        const terms = termsOf(this.cluster);
        this.#certificates = {
          trusted: "authority",
          holders,
          renewAtMs: Infinity,
          terms,
          joinSecret: "",
        };
      },
      "delete-pod": ({ pod }) => (find(this.pods, pod).isTerminating = true),
      "delete-claim": ({ claim }) => {
        const found = find(this.claims, claim);
        assert(
          this.members.every(({ id }) => id !== found.data?.id),
          "the claim of a member is not deleted",
        );
        found.isTerminating = true;
      },
      "mark-leaving": ({ claim }) => (find(this.claims, claim).isLeaving = true),
      enlarge: ({ claim, bytes }) => (find(this.claims, claim).bytes = bytes),
      "remove-member": ({ name }) => {
        const member = this.members.find(({ ordinal }) => `shop-${ordinal}` === name);
        if (member !== undefined) member.isLeaving = true;
      },
      "set-login": ({ id }) => {
        this.hasLogin = true;
        this.record = { ...this.record, login: id };
      },
      promote: () => assert(false, "a primary is not promoted"),
    };
    (effects[action.type] as (action: Action) => unknown)(action);
  }

  #apply({ kind, metadata, spec }: Manifest): void {
    if (kind === "StatefulSet") {
      assert(
        metadata.resourceVersion === this.set?.resourceVersion,
        "only the operator changes the StatefulSet",
      );
      const { replicas: size, template } = spec as {
        replicas: number;
        template: Pick<Manifest, "metadata">;
      };
      const { [START_ANNOTATION]: start, [TEMPLATE_ANNOTATION]: digest } =
        template.metadata.annotations;
      const { image } = this.cluster.spec;
      this.set = {
        size,
        start: start as Start,
        template: digest!,
        image,
        variables: variablesIn(metadata.annotations),
        resourceVersion: String(++this.#lastId),
      };
    }
    this.#objects.set(`${kind}/${metadata.name}`, {
      isOwn: true,
      digest: metadata.annotations[DIGEST_ANNOTATION],
    });
  }

  /** The controllers of StatefulSets and of claims. */
  #controlPod(ordinal: number): void {
    const [set, pod, claim] = [this.#cachedSet, this.pods.get(ordinal), this.claims.get(ordinal)];
    const isWanted = ordinal < (set?.size ?? 0);
    if (pod !== undefined) pod.isTerminating ||= !isWanted;
    else if (claim?.isTerminating === true) this.claims.delete(ordinal);
    else if (isWanted) {
      const uid = String(++this.#lastId);
      const fresh = {
        uid,
        data: undefined,
        bytes: GIB,
        isLost: false,
        isStranded: false,
        isTerminating: false,
        isLeaving: false,
      };
      this.claims.set(ordinal, claim ?? fresh);
      const { start, template, image } = set!;
      this.pods.set(ordinal, {
        start,
        template,
        image,
        uid,
        createdAtMs: this.nowMs,
        isRunning: false,
        isTerminating: false,
        isHidden: false,
        term: 0,
      });
    }
  }

  /** The kubelet, and the start of the server. */
  #runPod(ordinal: number): void {
    const [pod, claim] = [this.pods.get(ordinal), this.claims.get(ordinal)];
    if (pod === undefined || claim === undefined) return;
    pod.isHidden = false;
    if (pod.isTerminating) {
      this.pods.delete(ordinal);
      return;
    }
    const isRemoved = claim.data !== undefined && this.#memberAt(ordinal) === undefined;
    const hasCertificate = this.#certificates!.holders.includes(`shop-${ordinal}`);
    const hasVolume = !claim.isLost && !claim.isStranded;
    pod.isRunning = pod.image !== BROKEN_IMAGE && hasVolume && !isRemoved && hasCertificate;
    if (pod.isRunning && claim.data === undefined) this.#startEmpty(ordinal, pod, claim);
  }

  #startEmpty(ordinal: number, pod: Pod, claim: Claim): void {
    const member = {
      id: ++this.#lastId,
      ordinal,
      isLate: claim.isLeaving,
      isVoter: pod.start === "found",
      isLeaving: false,
    };
    if (pod.start === "found") {
      assert(!this.hasLogin && this.claims.size === 1, "no second cluster is founded");
      [this.members, this.committed] = [[], 1];
    } else if (!this.#isLed()) return;
    this.members.push(member);
    claim.data = { id: member.id, log: member.isVoter ? 1 : 0 };
  }

  #replicate(ordinal: number): void {
    const member = this.#memberAt(ordinal);
    if (member === undefined || !this.#isUp(member) || !this.#isLed()) return;
    this.pods.get(ordinal)!.term = this.#term;
    this.claims.get(ordinal)!.data!.log = this.committed;
  }

  /** An election, or else a change of members and a write. */
  #lead(): void {
    const up = this.#voters().filter((voter) => this.#isUp(voter));
    if (!this.#isLed()) {
      const eligible = this.#hasMajority(this.#voters())
        ? up.filter((voter) => this.#logOf(voter) === this.committed)
        : [];
      this.leader =
        eligible.length === 0 ? undefined : eligible[this.#random.below(eligible.length)];
      if (this.leader !== undefined) this.pods.get(this.leader.ordinal)!.term = ++this.#term;
      return;
    }
    // A write, as every change of members, reaches just a majority before it is acknowledged.
    const others = (): Member[] =>
      this.#voters().filter((voter) => voter !== this.leader && this.#isUp(voter));
    this.#changeMembers();
    this.committed++;
    const majority = [...(this.members.includes(this.leader!) ? [this.leader!] : []), ...others()];
    for (const { ordinal } of majority.slice(0, (this.#voters().length >> 1) + 1))
      this.claims.get(ordinal)!.data!.log = this.committed;
  }

  #changeMembers(): void {
    const leaving = this.members.find(({ isLeaving }) => isLeaving);
    const learner = this.members.find(
      (each) =>
        !each.isVoter &&
        this.#isRunning(each) &&
        this.#logOf(each) > 0 &&
        each.ordinal < this.set!.size,
    );
    const outlived = this.members.find((each) =>
      this.members.some(
        ({ id, ordinal }) =>
          ordinal === each.ordinal && id > each.id && this.#logOf({ id, ordinal }) > 0,
      ),
    );
    const dropped = leaving ?? outlived;
    if (dropped !== undefined) {
      if (dropped === outlived)
        this.#memberAt(dropped.ordinal)!.isVoter ||=
          dropped.isVoter && this.#isUp(this.#memberAt(dropped.ordinal)!);
      this.members = this.members.filter((each) => each !== dropped);
    } else if (learner !== undefined && this.#voters().length < this.cluster.spec.voters)
      learner.isVoter = true;
  }

  #check(): void {
    if (!this.hasLogin) return;
    const voters = this.#voters();
    assert(
      this.members.some((member) => this.#logOf(member) === this.committed),
      "a member has every acknowledged write",
    );
    assert(
      this.members.filter(({ isLate }) => !isLate).length === 1 || this.#hasMajority(voters),
      "a majority of the voters is up",
    );
  }

  /** Whether a majority of safe volumes remains without this node, before and after each removal that has begun. */
  #canBear(ordinal: number): boolean {
    const voters = this.#voters();
    const staying = voters.filter(
      (voter) => !voter.isLeaving && this.claims.get(voter.ordinal)?.isLeaving !== true,
    );
    const isSafe = (voter: Member): boolean => voter.ordinal !== ordinal && this.#isUp(voter);
    const keepsWrites = staying.some(
      (voter) => isSafe(voter) && this.#logOf(voter) === this.committed,
    );
    return (
      keepsWrites &&
      [voters, staying].every((group) => 2 * group.filter(isSafe).length > group.length)
    );
  }

  #voters(): Member[] {
    return this.members.filter(({ isVoter }) => isVoter);
  }

  #hasMajority(voters: readonly Member[]): boolean {
    return 2 * voters.filter((voter) => this.#isUp(voter)).length > voters.length;
  }

  #isLed(): boolean {
    const { leader } = this;
    return (
      leader !== undefined &&
      this.members.includes(leader) &&
      this.#isUp(leader) &&
      this.pods.get(leader.ordinal)!.term === this.#term &&
      this.#hasMajority(this.#voters())
    );
  }

  /** The member whose data the volume has. */
  #memberAt(ordinal: number): Member | undefined {
    return this.members.find(({ id }) => id === this.claims.get(ordinal)?.data?.id);
  }

  #logOf({ id, ordinal }: Pick<Member, "id" | "ordinal">): number {
    const data = this.claims.get(ordinal)?.data;
    return data?.id === id ? data.log : 0;
  }

  #isRunning(member: Member): boolean {
    return (
      this.#memberAt(member.ordinal) === member && this.pods.get(member.ordinal)?.isRunning === true
    );
  }

  /** A pod that is being deleted may stop at any moment, so nothing counts on it. */
  #isUp(member: Member): boolean {
    return this.#isRunning(member) && !this.pods.get(member.ordinal)!.isTerminating;
  }
}

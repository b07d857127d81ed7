/**
 * The operator from end to end: installed by helm, as a pod with the chart's own rights, and with real servers. While it
 * works, an application writes through both protocols, and in the end looks for each write that was acknowledged.
 */
import { basename, join } from "node:path";
import type { KubernetesObject, V1Pod, V1PodList } from "@kubernetes/client-node";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { findProgram } from "../../toolchain/rigs.config.ts";
import { CREDENTIALS, ISOLATION } from "../../toolchain/rigs.services.ts";
import { GATEWAY } from "../src/network.ts";
import { buildOperatorImage, buildServerImage, unpackEarlierServerImage } from "./images.ts";
import { INSTALL_MS, Kubernetes, POLL, canUnshare } from "./kubernetes.ts";
import type { Progress, Protocol } from "./load-main.ts";
import { Load } from "./load.ts";
import { ManagedCluster, SERVER_IMAGE, SETTLE_MS } from "./managed-cluster.ts";

const CHART = "deploy/helm/kvs-operator";
const OPERATOR = "--namespace=kvs-system -l app.kubernetes.io/name=kvs-operator";
const S3_ADDRESS = `${GATEWAY}:9000`;
const TARGET = `s3://backups/shop?endpoint=http://${S3_ADDRESS}`;
const WITH_S3 = { envFromSecrets: ["s3"] };
const SHOP = { pod: WITH_S3, backup: { to: TARGET, schedule: "30 2 * * *" } };
const UNHARMED = { lost: [], errors: [] };

let kubernetes: Kubernetes;
const shell = (script: string): Promise<string> => kubernetes.shell(script);
/** A cluster that is deleted when the test ends. */
function clusterOf(name: string): ManagedCluster {
  const cluster = new ManagedCluster(kubernetes, name);
  onTestFinished(() => cluster.delete());
  return cluster;
}
const namesOf = (objects: KubernetesObject[]): string[] =>
  objects.map(({ metadata }) => metadata!.name!);
const idsOf = (objects: KubernetesObject[]): unknown[] =>
  objects.map(({ metadata }) => metadata!.uid);

/** Applies a `KvsDatabase`, and waits until its condition has this reason. */
async function applyDatabase(name: string, spec: object, reason: string): Promise<void> {
  const resource = { apiVersion: "kvs.dev/v1alpha1", kind: "KvsDatabase" };
  await kubernetes.apply({ ...resource, metadata: { name }, spec });
  await expect
    .poll(() => kubernetes.get(`kvsdatabase ${name}`), POLL)
    .toMatchObject({ status: { conditions: [{ reason }] } });
}

/** Starts MinIO with the bucket `backups`, and puts its credentials into the Secret `s3`. */
async function startS3(): Promise<void> {
  const { AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY } = CREDENTIALS;
  const folder = join(kubernetes.folder, "s3");
  await shell(`
    mkdir -p ${folder}/backups
    export MINIO_ROOT_USER=${AWS_ACCESS_KEY_ID} MINIO_ROOT_PASSWORD=${AWS_SECRET_ACCESS_KEY} MINIO_UPDATE=off MINIO_BROWSER=off
    ${findProgram("minio")} server ${folder} --address=${S3_ADDRESS} > ${kubernetes.folder}/logs/minio.log 2>&1 &`);
  const stringData = { ...ISOLATION, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY };
  await kubernetes.apply({
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "s3" },
    stringData,
  });
}

describe.runIf(canUnshare)("the operator", { timeout: 900_000 }, () => {
  beforeAll(async () => {
    kubernetes = await Kubernetes.start();
    kubernetes.addImage(SERVER_IMAGE, await buildServerImage(join(kubernetes.folder, "kvs")));
    kubernetes.addImage("operator", await buildOperatorImage(join(kubernetes.folder, "operator")));
    await startS3();
    // The guide installs it for all namespaces.
    await shell(
      `helm install kvs ${CHART} --namespace=kvs-system --create-namespace --set image=operator,watchNamespace=default --wait`,
    );
  }, INSTALL_MS);
  afterAll(() => kubernetes.stop());
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    console.log(
      await shell(
        `kubectl get pods,pvc,hpa,kvsclusters; cat ${kubernetes.folder}/logs/kvs-system* | tail -n 20`,
      ),
    );
  });

  test("has a chart that passes helm lint", async () => {
    expect(await shell(`helm lint --strict ${CHART}`)).toContain("0 chart(s) failed");
    expect(await shell(`helm lint --strict ${CHART} --set watchNamespace=shop`)).toContain(
      "0 chart(s) failed",
    );
    expect(await shell(`helm template ${CHART} --set userAssignedByPlatform=true`)).not.toContain(
      "runAsUser",
    );
  });

  test.for([
    ["spec.nodes", { nodes: 2 }],
    ["spec.replicas", { replicas: -1 }],
    ["spec.nodez", { nodez: 3 }],
    ["spec.storage.size", { storage: { size: "10 GB" } }],
    ["spec.storage.maxSize", { storage: { size: "2Gi", maxSize: "1Gi" } }],
    ["spec.backup.to", { backup: { to: "ftp://backups" } }],
    ["spec.restore.at", { restore: { from: "/backups", at: "yesterday" } }],
    ["spec.standby.secret", { standby: { of: "kvss://east:5000" } }],
    ["spec.settings", { settings: { KVS_INSECURE: "true" } }],
    ["spec.settings", { settings: { KVS_HOST: "127.0.0.1" } }],
    ["spec.pod.labels", { pod: { labels: { "kvs.dev/role": "replica" } } }],
    ["spec.pod.securityContext.runAsUser", { pod: { securityContext: { runAsUser: 0 } } }],
  ] as const)("refuses a wrong %s by its name", async ([field, changes]) => {
    await expect(clusterOf("wrong").apply(changes)).rejects.toThrow(field);
  });

  test("upgrades from the previous release one node at a time, the leader last", async () => {
    kubernetes.addImage("kvs:earlier", await unpackEarlierServerImage());
    const cluster = await clusterOf("upgraded").create({ image: "kvs:earlier" });
    const load = await cluster.startLoad();
    const leader = await cluster.leader();
    const restarts = await cluster.watchRestarts();

    await cluster.change({ image: SERVER_IMAGE });

    await expect.poll(() => restarts, POLL).toHaveLength(6);
    const followers = [restarts[0]!.slice(1), restarts[2]!.slice(1)];
    expect(restarts).toEqual([...followers, leader].flatMap((name) => [`-${name}`, `+${name}`]));
    expect((await cluster.pods()).map(({ spec }) => spec!.containers[0]!.image)).toEqual(
      Array(3).fill(SERVER_IMAGE),
    );
    expect(await load.finish()).toEqual(UNHARMED);
  });

  test("gives pods their labels, user and host, and restarts them with renewed variables", async () => {
    await shell("kubectl create secret generic keys --from-literal=KEY=old");
    const cluster = await clusterOf("other").create({
      nodes: 1,
      settings: { KVS_HOST: "::" },
      pod: {
        envFromSecrets: ["keys"],
        labels: { team: "shop" },
        securityContext: { runAsUser: 1_000_650_000, runAsGroup: 0, fsGroup: 1_000_650_000 },
      },
    });
    await cluster.kvsctl("put news early");

    await shell(`kubectl patch secret keys -p '{"stringData":{"KEY":"new"}}'`);

    await expect.poll(() => shell("kubectl exec other-0 -- printenv KEY"), POLL).toBe("new");
    await cluster.settle();
    expect(await cluster.kvsctl("get news")).toContain("early");
    expect(await shell("kubectl exec other-0 -- id -u")).toBe("1000650000");
    expect(await shell("kubectl get pods -l team=shop -o name")).toBe("pod/other-0");
  });

  // A start is slow, so these tests share a cluster. Each leaves it with three nodes, and only the last ends its service.
  describe("with a cluster of three", () => {
    let shop: ManagedCluster;

    beforeAll(async () => {
      shop = await new ManagedCluster(kubernetes, "shop").create(SHOP);
    }, SETTLE_MS);

    test("has created three voters in three zones, and a Secret that serves both protocols", async () => {
      const load = await shop.startLoad();
      const members = await shop.members();

      expect(members.map(({ role }) => role)).toEqual(["voter", "voter", "voter"]);
      expect(members.map(({ zone }) => zone!).toSorted()).toEqual(["a", "b", "c"]);
      await expect
        .poll(() => kubernetes.get("pdb shop"), POLL)
        .toMatchObject({ status: { disruptionsAllowed: 1 } });
      expect(await shell("kubectl get events --field-selector involvedObject.name=shop")).toContain(
        "Founded",
      );
      await expect(shop.patch({ storage: { size: "512Mi" } })).rejects.toThrow("spec.storage.size");
      expect(await load.finish()).toEqual(UNHARMED);
    });

    test("grows it to five, and shrinks it past its leader, though it is killed after each step", async () => {
      const load = await shop.startLoad();
      const [operator] = namesOf((await kubernetes.get<V1PodList>(`pods ${OPERATOR}`)).items);
      const steps = new Set<string>();
      async function killAfterNewStep(): Promise<string> {
        const log = await shell(`kubectl logs --namespace=kvs-system ${operator}`);
        const step = Array.from(
          log.matchAll(/"name":"shop".*"reason":"(?:Growing|Shrinking)","msg":"(.*)"/g),
        ).at(-1)?.[1];
        if (step !== undefined && !steps.has(step)) {
          steps.add(step);
          await shell(
            `kill -KILL ${await kubernetes.processOf(`pod --namespace=kvs-system ${operator}`)} || true`,
          );
        }
        return shop.activity();
      }
      async function resize(nodes: number): Promise<void> {
        await shop.patch({ nodes });
        await expect
          .poll(killAfterNewStep, { interval: 500, timeout: SETTLE_MS })
          .toMatch(/^Settled:/);
      }

      await resize(5);
      expect((await shop.members()).filter(({ role }) => role === "voter")).toHaveLength(5);
      await shop.kvsctl("cluster transfer shop-4");
      await resize(3);

      const names = ["shop-0", "shop-1", "shop-2"];
      const { status } = await kubernetes.get<V1Pod>(`pod --namespace=kvs-system ${operator}`);
      expect(status!.containerStatuses![0]!.restartCount).toBeGreaterThanOrEqual(2);
      expect((await shop.members()).map(({ name }) => name)).toEqual(names);
      expect(namesOf(await shop.pods())).toEqual(names);
      expect(namesOf(await shop.claims())).toEqual(names.map((name) => `data-${name}`));
      expect(await load.finish()).toEqual(UNHARMED);
    });

    test("lets the autoscaler add and remove a read replica, which clients find and leave without an error", async () => {
      const load = await shop.startLoad();
      const metrics = (): Promise<string> => shop.metricsOf("shop-replica-1");
      await shell("kubectl scale kvscluster shop --replicas=1");

      // What a replica uses depends on the machine. It is always above the first target, and below the second.
      await shell("kubectl autoscale kvscluster shop --min=1 --max=2 --cpu=1m");
      await expect.poll(metrics, POLL).toMatch(/^kvs_requests_total{request="relaxed"} [1-9]/m);
      await expect.poll(metrics, POLL).toMatch(/^kvs_mongodb_\w+_count{command="find"} [1-9]/m);
      await shell(
        "kubectl delete hpa shop; kubectl autoscale kvscluster shop --min=1 --max=2 --cpu=8000m",
      );
      await expect
        .poll(async () => namesOf(await shop.claims("replica")), POLL)
        .toEqual(["data-shop-replica-0"]);
      await shell("kubectl delete hpa shop; kubectl scale kvscluster shop --replicas=0");
      await shop.settle();

      expect(await shop.pods("replica")).toEqual([]);
      expect(await load.finish()).toEqual(UNHARMED);
    });

    test("enlarges all claims when one volume fills", async () => {
      await shop.change({ storage: { maxSize: "4Gi" } });
      const load = await shop.startLoad();
      const volume = await shop.volumeOf("shop-1");
      const sizes = async () =>
        (await shop.claims()).map(({ status }) => status!.capacity!["storage"]);

      await shell(
        `fallocate --length $(( $(df --block-size=1M --output=avail ${volume} | tail -1) - 180 ))M ${volume}/ballast`,
      );

      await expect.poll(sizes, POLL).toEqual(["1536Mi", "1536Mi", "1536Mi"]);
      await shell(`rm ${volume}/ballast`);
      expect(await load.finish()).toEqual(UNHARMED);
    });

    test.for([
      ["an image that does not exist", { image: "kvs:nwe" }, "kvs:nwe", { image: SERVER_IMAGE }],
      [
        "a setting that the server refuses",
        { settings: { KVS_LOG_LEVEL: "loud" } },
        "loud",
        { settings: { KVS_LOG_LEVEL: null } },
      ],
    ] as const)(
      "stops at the first node for %s, names the cause, and goes back",
      async ([, mistake, cause, remedy]) => {
        const load = await shop.startLoad();
        const restarts = await shop.watchRestarts();

        await shop.patch(mistake);
        await expect.poll(() => shop.activity(), POLL).toContain(cause);
        await load.advance();
        await shop.change(remedy);

        await expect.poll(() => restarts, POLL).toHaveLength(2);
        expect(await load.finish()).toEqual(UNHARMED);
      },
    );

    test("replaces nodes whose claim or volume is deleted, and a leader whose volume is wiped", async () => {
      const load = await shop.startLoad();
      async function expectReplaced(pod: string, lose: () => Promise<unknown>): Promise<void> {
        const ids = async () =>
          (await shop.members())
            .filter(({ name, role }) => name === pod && role === "voter")
            .map(({ id }) => id);
        const [before] = await ids();
        await lose();
        await expect
          .poll(ids, POLL)
          .toSatisfy((now: number[]) => now.length === 1 && now[0] !== before);
        await shop.settle();
      }

      // The first pod has founded the cluster, and must not found another.
      await expectReplaced("shop-0", () => shell("kubectl delete pvc data-shop-0"));
      const lost = basename(await shop.volumeOf("shop-2"));
      await expectReplaced("shop-2", () =>
        shell(`
            kubectl delete pv ${lost} --wait=false
            kubectl patch pv ${lost} --type=merge -p '{"metadata":{"finalizers":null}}'`),
      );
      expect((await load.ask<Progress>("count")).errors).toEqual([]);
      const leader = await shop.leader();
      await expectReplaced(leader, async () => {
        const [volume, id] = [
          await shop.volumeOf(leader),
          await kubernetes.processOf(`pod ${leader}`),
        ];
        await shell(`kill -STOP ${id}; rm -r ${volume}/*; kill -KILL ${id}`);
      });

      expect(await shop.members()).toHaveLength(3);
      expect((await load.finish()).lost).toEqual([]);
    });

    test("is not needed when the leader's pod is deleted", async () => {
      const load = await shop.startLoad();
      const leader = await shop.leader();
      const restarts = await shop.watchRestarts();
      await shell(
        `kubectl scale deployment ${OPERATOR} --replicas=0; kubectl delete pods ${OPERATOR}`,
      );
      onTestFinished(
        async () => void (await shell(`kubectl scale deployment ${OPERATOR} --replicas=1`)),
      );

      await shell(`kubectl delete pod ${leader}`);

      await expect.poll(() => restarts, POLL).toEqual([`-${leader}`, `+${leader}`]);
      expect(await load.finish()).toEqual(UNHARMED);
    });

    test("backs it up to S3, and makes another cluster from the backup at a moment", async () => {
      const load = await shop.startLoad();
      async function backedUpToMs(): Promise<number> {
        const list = await shell(`kubectl exec shop-0 -- kvsctl backup list --from '${TARGET}'`);
        return Date.parse(/ to (.*), the newest/.exec(list)![1]!);
      }
      await expect.poll(backedUpToMs, POLL).toBeGreaterThan(0);

      const before = await load.advance();
      await load.advance(); // Commits and this process read the clock apart, so the moment keeps clear of both lists.
      const at = new Date();
      const around = await load.advance();
      const after = (await load.advance()).filter((id) => !around.includes(id));
      expect(await load.finish()).toEqual(UNHARMED);
      await expect.poll(backedUpToMs, POLL).toBeGreaterThan(at.getTime());
      const copy = await clusterOf("copy").create({
        nodes: 1,
        pod: WITH_S3,
        restore: { from: TARGET, at },
      });

      const restored = await copy.application();
      expect(await restored.missing([...before, ...after])).toEqual(after);
      expect(await (await restored.start()).finish()).toEqual(UNHARMED);
    });

    test("makes a standby that follows the backup", async () => {
      const reader = await clusterOf("reader").create({
        nodes: 1,
        pod: WITH_S3,
        standby: { of: TARGET },
      });
      await shop.kvsctl("put news late");
      const { url } = await shop.access();
      const flags = `--url ${url.replace("@shop.", "@reader.")} --tls-authority-file /etc/kvs/nodes/ca.crt`;

      await expect
        .poll(
          () => shell(`kubectl exec reader-0 -- kvsctl get news --consistency local ${flags}`),
          POLL,
        )
        .toContain("late");
      expect((await reader.resource()).status!.role).toBe("standby");
    });

    test("gives applications an account that cannot manage the cluster", async () => {
      const { url } = await shop.access();
      const flags = `--url '${url}' --tls-authority-file /etc/kvs/nodes/ca.crt`;
      const run = (words: string) => shell(`kubectl exec shop-0 -- kvsctl ${words} ${flags} 2>&1`);

      expect(await run("whoami")).toContain("readWrite@default");
      await expect(run("user list")).rejects.toThrow("FORBIDDEN");
    });

    test.for(["connection", "administrator"])(
      "sets the password that is edited in the Secret shop-%s",
      async (kind) => {
        const access = () => shop.access(`shop-${kind}`);
        const before = await access();

        await shell(
          `kubectl patch secret shop-${kind} -p '{"stringData":{"password":"n3w/p@ss ${kind}"}}'`,
        );

        await expect.poll(async () => (await access()).url, POLL).not.toBe(before.url);
        const { url } = await access();
        const flags = `--url '${url}' --tls-authority-file /etc/kvs/nodes/ca.crt`;
        await expect
          .poll(() => shell(`kubectl exec shop-0 -- kvsctl whoami ${flags}`), POLL)
          .toContain(new URL(url).username);
        expect(await (await shop.startLoad()).finish()).toEqual(UNHARMED);
        await expect(new Load(kubernetes, before).missing([])).rejects.toThrow("UNAUTHENTICATED");
      },
    );

    test("renews the certificates, then their authority, and restarts no pod for it", async () => {
      const load = await shop.startLoad();
      const processes = async () =>
        (await shop.pods()).map(({ status }) => status!.containerStatuses![0]!.containerID);
      const before = await processes();
      const { authority } = await shop.access();
      const script = `
      const socket = tls.connect(5000, process.argv[1], { ca: fs.readFileSync(0) }, () => {
        console.log(Date.parse(socket.getPeerCertificate().valid_to));
        socket.destroy();
      })`;
      const expiries = (trusted = authority) =>
        Promise.all(
          [0, 1, 2].map(async (number) =>
            Number(
              await kubernetes.shell(
                `node -e '${script}' shop-${number}.shop-nodes.default.svc`,
                trusted,
              ),
            ),
          ),
        );

      await shop.change({ tls: { validFor: "2m" } });
      await expect
        .poll(async () => Math.max(...(await expiries())) - Date.now(), POLL)
        .toBeLessThan(3_600_000);
      const first = Math.max(...(await expiries()));

      await expect
        .poll(async () => Math.min(...(await expiries())), { interval: 5000 })
        .toBeGreaterThan(first);
      expect(await load.finish()).toEqual(UNHARMED);

      await shell("kubectl delete secret shop-authority");
      await expect.poll(async () => (await shop.access()).authority, POLL).not.toBe(authority);
      const informed = await shop.startLoad();
      const next = (await shop.access()).authority.replace(authority, "");
      await expect.poll(() => expiries(next), POLL).toHaveLength(3);
      await shop.change({ tls: { validFor: "365d" } });
      expect(await processes()).toEqual(before);
      expect(await informed.finish()).toEqual(UNHARMED);
    });

    test("gives a KvsDatabase a Secret that reaches its own data alone, and drops it with its resource", async () => {
      const quotas = { storage: "100Mi", requestsPerSecond: 1000 };
      const spec = { cluster: "shop", quotas, onDelete: "Drop" };
      await applyDatabase("acme", spec, "Active");
      const tenant = await (await shop.application("acme-connection")).start();
      const access = await shop.access("acme-connection");
      const trespasser = new Load(kubernetes, {
        ...access,
        url: access.url.replace(/acme$/, "default"),
      });

      expect(await tenant.finish()).toEqual(UNHARMED);
      await expect(trespasser.missing([])).rejects.toThrow("FORBIDDEN");
      expect(await shop.kvsctl("tenant list")).toContain("acme");
      await applyDatabase("acme", { ...spec, suspended: true }, "Suspended");
      await expect(new Load(kubernetes, access).missing([])).rejects.toThrow("TENANT_SUSPENDED");
      await applyDatabase("acme", spec, "Active");
      await shell("kubectl delete kvsdatabase acme");
      expect(await shop.kvsctl("tenant list")).not.toContain("acme");
    });

    test("follows a tenant to another cluster, and makes no empty one where it has left", async () => {
      const tls = { authoritySecret: "shop-authority" };
      const east = await clusterOf("east").create({ nodes: 1, tls });
      await applyDatabase("mover", { cluster: "shop" }, "Active");
      const { written } = await (await (await shop.application("mover-connection")).start()).stop();

      await shop.kvsctl(`tenant move mover --to '${(await east.administrator()).url}'`);
      // Each change of the resource makes the operator look at once.
      await applyDatabase("mover", { cluster: "shop", quotas: { connections: 50 } }, "Moved");
      await shop.kvsctl("tenant delete mover --yes");
      await applyDatabase("mover", { cluster: "shop" }, "TenantGone");
      await applyDatabase("mover", { cluster: "east" }, "Active");

      expect(await shop.kvsctl("tenant list")).not.toContain("mover");
      expect(await (await east.application("mover-connection")).missing(written)).toEqual([]);
      await shell("kubectl delete kvsdatabase mover");
      expect(await east.kvsctl("tenant list")).toContain("mover");
    });

    test("deletes all but the volumes, on which a cluster of the same name begins again", async () => {
      const { written } = await (await shop.startLoad()).stop();
      const claims = idsOf(await shop.claims());

      await shop.delete();
      const left = "kubectl get pods,statefulsets,services,secrets,configmaps,pdb -o name";
      await expect.poll(() => shell(left), POLL).not.toContain("/shop");
      await shop.create(SHOP);

      expect(idsOf(await shop.claims())).toEqual(claims);
      expect(await (await shop.application()).missing(written)).toEqual([]);
    });

    test("makes a standby, promotes it without the loss of a write, and goes back by force", async () => {
      const load = await shop.startLoad();
      const west = await clusterOf("west").create({ standby: shop.asPrimary });
      expect((await west.resource()).status!.role).toBe("standby");
      await load.advance();

      await west.change({ standby: { promotion: 1 } });

      await expect.poll(async () => (await shop.resource()).status!.role, POLL).toBe("fenced");
      const { written } = await load.ask<Progress>("count");
      load.close();
      const promoted = await west.application();
      expect((await west.resource()).status!.role).toBe("primary");
      expect(await promoted.missing(Object.values(written).flat())).toEqual([]);
      expect(await (await promoted.start()).finish()).toEqual(UNHARMED);

      const all = (await promoted.ask<Record<Protocol, string[]>>("read")).kvs;
      promoted.close();
      await shop.change({ standby: west.asPrimary });
      await expect.poll(() => shop.kvsctl("count orders"), POLL).toBe(String(all.length));
      await shell("kubectl delete kvscluster west --cascade=foreground");
      await shop.patch({ standby: { promotion: 1, force: true } });
      await expect.poll(async () => (await shop.resource()).status!.role, POLL).toBe("primary");
      await shop.change({ standby: null });

      const returned = await shop.application();
      expect(await returned.missing(all)).toEqual([]);
      expect(await (await returned.start()).finish()).toEqual(UNHARMED);
    });
  });
});

/** The stand-ins do what the operator's rigs rely on. These tests use no operator. */
import { join } from "node:path";
import type { V1Container, V1Pod, V1PodList, V1PodSpec } from "@kubernetes/client-node";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { NODE_IMAGE, buildServerImage } from "./images.ts";
import { INSTALL_MS, Kubernetes, POLL, canUnshare } from "./kubernetes.ts";

describe.runIf(canUnshare)("the stand-in for the kubelet", () => {
  let kubernetes: Kubernetes;
  const shell = (script: string): Promise<string> => kubernetes.shell(script);
  const statusOf = async (pod: string) => (await kubernetes.get<V1Pod>(`pod ${pod}`)).status;

  async function startPod(
    name: string,
    container: Partial<V1Container>,
    more: Partial<V1PodSpec> = {},
  ): Promise<void> {
    const containers = [
      { name: "main", image: "node", command: ["sleep", "infinity"], ...container },
    ];
    const spec = { containers, terminationGracePeriodSeconds: 1, ...more };
    await kubernetes.apply({ apiVersion: "v1", kind: "Pod", metadata: { name }, spec });
    await shell(`kubectl wait pod/${name} --for=condition=Ready --timeout=4m`);
  }

  beforeAll(async () => {
    kubernetes = await Kubernetes.start();
    kubernetes.addImage("node", NODE_IMAGE);
  }, INSTALL_MS);
  afterAll(() => kubernetes.stop());

  test("a pod runs as its user on a read-only root, and sees its Secret change", async () => {
    await shell("kubectl create secret generic word --from-literal=text=first");
    await startPod(
      "reader",
      {
        env: [
          { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
          { name: "GREETING", value: "hello $(POD)" },
        ],
        volumeMounts: [{ name: "word", mountPath: "/etc/deep/word" }],
        securityContext: { readOnlyRootFilesystem: true },
      },
      {
        securityContext: { runAsUser: 1234, fsGroup: 99 },
        volumes: [{ name: "word", secret: { secretName: "word", defaultMode: 0o400 } }],
      },
    );
    const read = (): Promise<string> => shell("kubectl exec reader -- cat /etc/deep/word/text");

    expect(await shell("kubectl exec reader -- sh -c 'id -u; hostname; echo $GREETING'")).toBe(
      "1234\nreader\nhello reader",
    );
    expect(await shell("echo typed | kubectl exec -i reader -- cat")).toBe("typed");
    await expect(shell("kubectl exec reader -- touch /tmp/file")).rejects.toThrow("Read-only");
    expect(await read()).toBe("first");
    await shell(`kubectl patch secret word -p '{"stringData":{"text":"second"}}'`);
    await expect.poll(read, POLL).toBe("second");
  });

  test("a container that fails its liveness probe is killed and started again", async () => {
    const livenessProbe = {
      exec: { command: ["test", "!", "-e", "/tmp/ill"] },
      periodSeconds: 1,
      timeoutSeconds: 60,
    };
    await startPod("patient", { livenessProbe });

    await shell("kubectl exec patient -- touch /tmp/ill");

    await expect
      .poll(async () => (await statusOf("patient"))?.containerStatuses, POLL)
      .toMatchObject([
        { ready: true, restartCount: 1, lastState: { terminated: { exitCode: 137 } } },
      ]);
  });

  test("a deleted pod runs its hook, then gets SIGTERM, and goes when it has ended", async () => {
    const script =
      "trap 'cat /tmp/note; echo stopped; exit' TERM; touch /tmp/up; while sleep 0.2; do :; done";
    await startPod(
      "leaver",
      {
        command: ["sh", "-c", script],
        readinessProbe: {
          exec: { command: ["test", "-e", "/tmp/up"] },
          periodSeconds: 1,
          timeoutSeconds: 60,
        },
        lifecycle: { preStop: { exec: { command: ["sh", "-c", "echo hook > /tmp/note"] } } },
      },
      { terminationGracePeriodSeconds: 3600 },
    );

    await shell("kubectl delete pod leaver");

    expect(await shell(`cat ${kubernetes.folder}/logs/default_leaver_main.log`)).toBe(
      "hook\nstopped",
    );
  });

  test("three servers of a StatefulSet find each other by name, and keep their volumes, which can grow", async () => {
    kubernetes.addImage("kvs", await buildServerImage(join(kubernetes.folder, "kvs")));
    await shell("kubectl apply -f tools/kubernetes/test/fixtures/three-servers.yaml");
    const ready = "kubectl rollout status statefulset/plain --timeout=4m";
    const kvsctl = "kubectl exec plain-0 -- kvsctl --url kvs://plain:5000/default";
    await shell(`${ready}; ${kvsctl} put greeting hello`);
    const { items } = await kubernetes.get<V1PodList>("pods -l app=plain");

    await shell(
      `kubectl delete pods -l app=plain; kubectl wait --for=create pod/plain-2 --timeout=4m`,
    );
    await shell(`kubectl wait --for=condition=Ready pod/plain-{0,1,2} --timeout=4m`);
    await shell(
      `kubectl patch pvc data-plain-0 -p '{"spec":{"resources":{"requests":{"storage":"2Gi"}}}}'`,
    );

    expect(items.map(({ spec }) => spec!.nodeName![0]!).toSorted()).toEqual(["a", "b", "c"]);
    expect((await statusOf("plain-0"))?.podIP).not.toBe(items[0]!.status!.podIP);
    await expect.poll(() => shell(`${kvsctl} get greeting`), POLL).toContain("hello");
    await expect
      .poll(() => shell("kubectl exec plain-0 -- df -h --output=size /data"), POLL)
      .toContain("2.0G");
    expect(await shell("kubectl logs plain-1")).toContain("plain-1");
  });

  test("the autoscaler adds a pod to one that is busy", async () => {
    await shell(`
      kubectl create deployment busy --image=node -- node -e 'setInterval(() => crypto.randomUUID(), 1)'
      kubectl set resources deployment busy --requests=cpu=1m
      kubectl autoscale deployment busy --max=2 --cpu=50%`);

    await expect
      .poll(() => kubernetes.get("deployment busy"), POLL)
      .toMatchObject({ spec: { replicas: 2 } });
  });
});

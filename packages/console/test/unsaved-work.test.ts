import { expect, onTestFinished, test, vi } from "vitest";
import { forgetUnsavedWork, holdWork, mayLeave } from "../src/app/unsaved-work.ts";

test("a route asks about the work that it would end, and a logout about all work", () => {
  const questions: string[] = [];
  vi.stubGlobal("confirm", (question: string) => questions.push(question) === 0);
  onTestFinished(() => {
    vi.unstubAllGlobals();
    forgetUnsavedWork();
  });
  holdWork({ warning: "Rules.", outlivesRoute: true });
  const release = holdWork({ warning: "Import." });

  const whileHeld = [mayLeave("route"), mayLeave("session")];
  release();

  expect([...whileHeld, mayLeave("route")]).toEqual([false, false, true]);
  expect(questions).toEqual(["Import. Leave anyway?", "Rules. Import. Log out anyway?"]);
});

/** Formats the changelogs: each changeset's text, without commit hashes or lists of updated dependencies. */
// oxlint-disable-next-line import/no-default-export -- changesets loads the default export
export default {
  getReleaseLine: ({ summary }) => `- ${summary.trim().replaceAll(/\n(?=.)/g, "\n  ")}`,
  getDependencyReleaseLine: () => "",
};

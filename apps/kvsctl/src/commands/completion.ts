/**
 * Writes the scripts with which bash and zsh complete kvsctl's command line. They hold the whole tree of commands, so that Tab
 * starts no process. A value is completed with its choices, or with files or folders if its name in the help says so.
 */
import { type Argument, type Command, Help, type Option } from "commander";

type Value = readonly string[] | "file" | "folder" | "text";

const PATH_KINDS: ReadonlyMap<string, Value> = new Map([
  ["file", "file"],
  ["pipeline", "file"],
  ["schema", "file"],
  ["rules", "file"],
  ["vector", "file"],
  ["folder", "folder"],
]);

export function completionScript(program: Command, shell: "bash" | "zsh"): string {
  return shell === "bash" ? bashScript(program) : zshScript(program);
}

/** It works in bash 3.2, which macOS has, and needs no package bash-completion. */
function bashScript(program: Command): string {
  return `# Completion of kvsctl for bash: eval "$(kvsctl completion bash)"
_kvsctl_describe() {
  case "$1" in
${treeOf(program).map(bashCase).join("\n")}
  esac
}

_kvsctl() {
  local commands options values arguments rest words=() word kind= count=0 at name=kvsctl is_joined=
  # Bash splits words at : and =, as in kvs://host:5000 and --format=csv.
  for word in "\${COMP_WORDS[@]:1:COMP_CWORD}"; do
    if [[ $word == = && \${words[*]: -1} == --* ]]; then continue
    elif [[ \${#words[@]} -gt 0 && ( $word == [:=] || -n $is_joined && -n $word ) ]]; then
      words[\${#words[@]}-1]+=$word
    else words+=("$word"); fi
    [[ $word == [:=] ]] && is_joined=1 || is_joined=
  done
  [[ \${COMP_WORDS[COMP_CWORD]} == = ]] && words+=("")
  _kvsctl_describe "$name"
  for ((at = 0; at < \${#words[@]} - 1; at++)); do
    word=\${words[at]}
    if [[ -n $kind ]]; then kind=
    elif [[ $word == -* ]]; then
      [[ $values == *" $word="* ]] && kind=\${values#*" $word="} && kind=\${kind%% *}
    elif [[ " $commands " == *" $word "* ]]; then
      name="$name $word"
      _kvsctl_describe "$name"
    else count=$((count + 1)); fi
  done
  word=\${words[at]}
  if [[ -z $kind && $word == -* ]]; then kind=words:$options
  elif [[ -z $kind ]]; then kind=\${arguments[count]:-\${rest:-words:$commands}}; fi
  COMPREPLY=()
  case $kind in
    words:*) kind=\${kind#words:}; COMPREPLY=($(compgen -W "\${kind//,/ }" -- "$word")) ;;
    file | folder)
      compopt -o filenames 2>/dev/null
      while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -A "\${kind/folder/directory}" -- "$word") ;;
  esac
}
complete -F _kvsctl kvsctl`;
}

function bashCase(command: Command): string {
  const kindOf = (value: Value): string =>
    typeof value === "string" ? value : `words:${value.join(",")}`;
  const values = command.options
    .filter(({ required }) => required)
    .map((option) => ` ${option.long}=${kindOf(valueOfOption(option))}`);
  const kinds = command.registeredArguments.map((each) => kindOf(valueOfArgument(each)));
  const rest = command.registeredArguments.at(-1)?.variadic === true ? kinds.at(-1)! : "";
  const settings = [
    `commands=${quoted(command.commands.map((each) => each.name()).join(" "))}`,
    `options=${quoted(
      optionsOf(command)
        .map(({ long }) => long)
        .join(" "),
    )}`,
    `values=${quoted(values.join(""))}`,
    `arguments=(${kinds.map(quoted).join(" ")})`,
    `rest=${quoted(rest)}`,
  ];
  return `    ${quoted(wordsOf(command).join(" "))}) ${settings.join("; ")} ;;`;
}

/** It works when it is evaluated, and as the file `_kvsctl` in a folder of `$fpath`. */
function zshScript(program: Command): string {
  return `#compdef kvsctl
# Completion of kvsctl for zsh, after compinit: eval "$(kvsctl completion zsh)"
${treeOf(program).map(zshFunction).join("\n")}
if [[ $funcstack[1] == _kvsctl ]]; then _kvsctl "$@"; else compdef _kvsctl kvsctl; fi`;
}

function zshFunction(command: Command): string {
  const name = `_${wordsOf(command).join("_")}`;
  const specs = optionsOf(command).map((option) => {
    const help = `[${option.description.replaceAll(/[\\[\]]/g, String.raw`\$&`)}]`;
    if (!option.required) return `${option.long}${help}`;
    return `*${option.long}=${help}:${valueNameOf(option)}:${zshAction(valueOfOption(option))}`;
  });
  if (command.commands.length === 0) {
    const words = command.registeredArguments.map(
      (each) => `${each.variadic ? "*" : ""}:${each.name()}:${zshAction(valueOfArgument(each))}`,
    );
    return `${name}() {\n  _arguments -S ${[...specs, ...words].map(quoted).join(" ")}\n}`;
  }
  const commands = command.commands.map((each) =>
    quoted(`${each.name()}:${each.summary() || each.description()}`),
  );
  return `${name}() {
  local context state state_descr line commands=(${commands.join(" ")})
  local -A opt_args
  _arguments ${specs.map(quoted).join(" ")} '(-): :->command' '(-)*:: :->rest' && return
  case $state in
    command) _describe command commands ;;
    rest) (( $+functions[${name}_$words[1]] )) && ${name}_$words[1] ;;
  esac
}`;
}

function zshAction(value: Value): string {
  if (typeof value !== "string") return `(${value.join(" ")})`;
  // With a message in place of the empty list, zsh would list a matching option and not insert it.
  return { file: "_files", folder: "_files -/", text: "( )" }[value];
}

function treeOf(command: Command): Command[] {
  return [command, ...command.commands.flatMap(treeOf)];
}

function wordsOf(command: Command): string[] {
  return [...(command.parent === null ? [] : wordsOf(command.parent)), command.name()];
}

/** Returns the options to offer, including `--help` and those that only `--help-all` lists. */
function optionsOf(command: Command): Option[] {
  return [...new Set([...command.options, ...new Help().visibleOptions(command)])];
}

function valueNameOf({ flags }: Option): string {
  return /<([^>.]*)/.exec(flags)?.[1] ?? "value";
}

function valueOfOption(option: Option): Value {
  return option.argChoices ?? PATH_KINDS.get(valueNameOf(option)) ?? "text";
}

function valueOfArgument(argument: Argument): Value {
  return argument.argChoices ?? PATH_KINDS.get(argument.name()) ?? "text";
}

/** The text as one word of a shell. */
export function quoted(text: string): string {
  return `'${text.replaceAll("'", String.raw`'\''`)}'`;
}

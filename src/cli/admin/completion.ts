/** Shell completion. The shell scripts only call `ottla __complete`, so they need no update when Ottla changes. */

import { homedir } from 'node:os'
import { Argument, type Command, type Option } from 'commander'
import type { Environment } from '../../config/sources.js'
import { groupNames } from '../../kafka-client/admin/groups.js'
import { mirrorOfTopic } from '../../kafka-client/admin/mirror-marks.js'
import { Client } from '../../kafka-client/client.js'
import { topicNames } from '../../kafka-client/partitions.js'
import { remoteRegistry } from '../../serde/registry/remote-registry.js'
import { subjectNames } from '../../serde/registry/subjects.js'
import { Profiles } from '../connection/profile-store.js'
import { resolveTarget, type Target } from '../connection/target.js'
import { say } from '../output.js'
import { type Stdio, Terminal } from './terminal.js'

const SCRIPTS = {
  bash: `_ottla() {
  # COMP_WORDS would split host:port.
  local line=\${COMP_LINE:0:COMP_POINT} words word
  read -ra words <<< "$line"
  [[ $line == *' ' ]] && words+=('')
  local current=\${words[\${#words[@]}-1]}
  COMPREPLY=()
  while IFS= read -r word; do
    COMPREPLY+=("\${word#"\${current%"$2"}"}")
  done < <(ottla __complete -- "\${words[@]:1}" 2>/dev/null)
}
complete -o default -F _ottla ottla`,
  zsh: `#compdef ottla
_ottla() {
  local -a found
  found=(\${(f)"$(ottla __complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( $#found )); then compadd -a found; else _files; fi
}
if [[ $funcstack[1] == _ottla ]]; then _ottla; else compdef _ottla ottla; fi`,
  fish: `function __ottla_complete
  set -l words (commandline -opc)
  set -e words[1]
  set -l current (commandline -ct)
  ottla __complete -- $words "$current" 2>/dev/null | string match -r '.+'
  or __fish_complete_path "$current"
end
complete -c ottla -f -a '(__ottla_complete)'`,
}

const LOOKUP_MS = 2000
/**
 * The names that are safe to offer as completions. Anyone can choose the name of a group, and bash inserts a completion
 * into the command line without quoting it.
 */
const PLAIN_WORD = /^[\w.:@/+][\w.:@/+-]*$/

type LookUp = (target: Target, signal: AbortSignal) => Promise<string[]>

const LOOKUPS = new Map<string, LookUp>([
  ['topic', inCluster(topicNames)],
  ['topics', inCluster(topicNames)],
  ['group', inCluster(groupNames)],
  ['groups', inCluster(groupNames)],
  ['mirror', inCluster(async client => (await topicNames(client)).flatMap(topic => mirrorOfTopic(topic) ?? []))],
  ['subject', subjects],
])

export function addCompletion(program: Command, stdio: Stdio, env: Environment): void {
  program
    .command('completion')
    .description('print a shell completion script for commands, flags and names')
    .addArgument(new Argument('<shell>').choices(Object.keys(SCRIPTS)))
    .action((shell: keyof typeof SCRIPTS) => say(SCRIPTS[shell]))
  program.command('__complete [words...]', { hidden: true }).action(async (words: string[]) => {
    const current = words.at(-1) ?? ''
    const all = await candidates(placeAfter(program, words.slice(0, -1), env), current)
    await new Terminal(stdio).print(all.filter(word => word.startsWith(current)))
  })
}

interface Place {
  command: Command
  /** The flag that is still waiting for its value, if the previous word was such a flag. */
  option: Option | undefined
  argumentCount: number
  readonly values: Map<Option, string>
  readonly env: Environment
}

function optionsOf(command: Command): Option[] {
  const help = command.createHelp()
  return [...help.visibleOptions(command), ...help.visibleGlobalOptions(command)]
}

function placeAfter(program: Command, words: readonly string[], env: Environment): Place {
  const place: Place = { command: program, option: undefined, argumentCount: 0, values: new Map(), env }
  for (const word of words.flatMap(one => /^(--[^=]+)=(.*)/.exec(one)?.slice(1) ?? one)) {
    const subcommand = place.command.commands.find(one => one.name() === word)
    if (place.option !== undefined) {
      place.values.set(
        place.option,
        word.replace(/^(['"])(.*)\1$/, '$2').replace(/^~(?=\/)/, () => homedir()),
      )
      place.option = undefined
    } else if (word.startsWith('-')) {
      place.option = optionsOf(place.command).find(one => one.required && (one.long === word || one.short === word))
    } else if (subcommand !== undefined && place.argumentCount === 0) place.command = subcommand
    else place.argumentCount++
  }
  return place
}

async function candidates(place: Place, current: string): Promise<readonly string[]> {
  const { command, option, argumentCount } = place
  if (option !== undefined) return option.argChoices ?? valuesFor(/<(.*)>/.exec(option.flags)?.[1], place)
  if (current.startsWith('-')) return optionsOf(command).flatMap(({ long }) => long ?? [])
  const subcommands = command.createHelp().visibleCommands(command)
  if (subcommands.length > 0 && argumentCount === 0) return subcommands.map(one => one.name())
  const argument = command.registeredArguments.find(({ variadic }, at) => variadic || at === argumentCount)
  return argument?.argChoices ?? valuesFor(argument?.name(), place)
}

/** Looks up the completions for a placeholder of the help text, such as the topic names for <topic>. */
async function valuesFor(placeholder: string | undefined, { values, env }: Place): Promise<string[]> {
  if (placeholder === 'position') return ['earliest', 'latest']
  const lookUp = LOOKUPS.get(placeholder ?? '')
  const flags = Object.fromEntries([...values].map(([option, value]) => [option.attributeName(), value]))
  const end = new AbortController()
  try {
    if (placeholder === 'profile') return new Profiles(env).names()
    if (lookUp === undefined) return []
    const names = await lookUp(await resolveTarget(flags, env, LOOKUP_MS), end.signal)
    return names.filter(name => PLAIN_WORD.test(name))
  } catch {
    // If the lookup fails, offer no completions. The user will see the error on running the command.
    return []
  } finally {
    end.abort()
  }
}

function inCluster(names: (client: Client) => Promise<string[]>): LookUp {
  return ({ settings }) => {
    const client = new Client(settings, () => {})
    return names(client).finally(() => client.close())
  }
}

async function subjects(target: Target, signal: AbortSignal): Promise<string[]> {
  const remote = await target.registry()
  return remote === null ? [] : subjectNames(remoteRegistry(remote, signal, LOOKUP_MS), '', false)
}

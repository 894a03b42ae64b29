import { diffArrays } from 'diff'
import { useMemo, useState } from 'preact/hooks'
import type { Version } from '#src/serde/registry/types.js'
import { Button, Empty, formatCount } from '../../ui/index.js'
import { comparedLines } from './schema-text.js'

const CONTEXT_LINES = 4
const SHOWN_LINES = 500
/** With more edits than this, all lines are shown as changed, because the time of a diff grows quadratically. */
const EDITS_MAX = 3000
const SIGNS = { same: '', added: '+', removed: '−' }

interface Run {
  readonly kind: keyof typeof SIGNS
  readonly lines: readonly string[]
}

function diffLines(before: string[], after: string[]): Run[] {
  // Ignore trailing commas, so that appending an item does not mark the previous line as changed.
  const bare = (lines: string[]) => lines.map(line => line.replace(/,$/, ''))
  const changes = diffArrays(bare(before), bare(after), { maxEditLength: EDITS_MAX })
  if (changes === undefined)
    return [
      { kind: 'removed', lines: before },
      { kind: 'added', lines: after },
    ]
  let [inBefore, inAfter] = [0, 0]
  return changes.map(({ added, removed, count }) => {
    if (!added) inBefore += count
    if (removed) return { kind: 'removed', lines: before.slice(inBefore - count, inBefore) }
    inAfter += count
    return { kind: added ? 'added' : 'same', lines: after.slice(inAfter - count, inAfter) }
  })
}

export function Diff({ before, after }: { before: Version; after: Version }) {
  const runs = useMemo(() => diffLines(comparedLines(before), comparedLines(after)), [before, after])
  const countOf = (kind: Run['kind']) =>
    runs.reduce((total, run) => total + (run.kind === kind ? run.lines.length : 0), 0)
  if (runs.every(({ kind }) => kind === 'same')) return <Empty title="No differences" />
  return (
    <>
      <p class="muted">
        From version {before.version} to {after.version}:{' '}
        <span class="good">{formatCount(countOf('added'), 'line')} added</span>,{' '}
        <span class="bad">{countOf('removed')} removed</span>
      </p>
      <div class="diff mono">
        {runs.map((run, index) => {
          const other = runs[run.kind === 'removed' ? index + 1 : index - 1]
          return (
            <Lines
              key={index}
              run={run}
              counterpart={run.kind !== 'same' && other?.kind !== 'same' ? other : undefined}
            />
          )
        })}
      </div>
    </>
  )
}

/** Shows consecutive diff lines of one kind. Words that differ from the `counterpart` lines are highlighted. */
function Lines({ run: { kind, lines }, counterpart }: { run: Run; counterpart?: Run }) {
  const [head, setHead] = useState(kind === 'same' ? CONTEXT_LINES : SHOWN_LINES)
  const hidden = lines.length - head - CONTEXT_LINES
  const Text = kind === 'added' ? 'ins' : kind === 'removed' ? 'del' : 'span'
  const range = (from: number, to?: number) =>
    lines.slice(from, to).map((line, index) => (
      <div key={from + index} class={`diff-line ${kind}`}>
        <span class="diff-sign">{SIGNS[kind]}</span>
        <Text>{marked(line, counterpart?.lines[from + index])}</Text>
      </div>
    ))
  if (hidden < CONTEXT_LINES) return <>{range(0)}</>
  return (
    <>
      {range(0, head)}
      <Button kind="quiet" isSmall onClick={() => setHead(head + SHOWN_LINES)}>
        Show more ({formatCount(hidden, kind === 'same' ? 'unchanged line' : 'line')})
      </Button>
      {range(head + hidden)}
    </>
  )
}

/** Highlights the part of `line` that differs from `other`: all words between their common prefix and suffix. */
function marked(line: string, other: string | undefined) {
  if (other === undefined) return line
  const wordsOf = (text: string) => text.match(/\w+|\W/gu) ?? []
  const [words, others] = [wordsOf(line.replace(/,$/, '')), wordsOf(other.replace(/,$/, ''))]
  const shortest = Math.min(words.length, others.length)
  let [start, end] = [0, 0]
  while (start < shortest && words[start] === others[start]) start++
  while (start + end < shortest && words.at(-1 - end) === others.at(-1 - end)) end++
  const from = words.slice(0, start).join('').length
  const to = words.slice(0, words.length - end).join('').length
  return (
    <>
      {line.slice(0, from)}
      <mark>{line.slice(from, to)}</mark>
      {line.slice(to)}
    </>
  )
}

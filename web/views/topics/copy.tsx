/** Shows that a mirror or a restore writes a topic. */
import type { CopyState } from '#src/services/console/api/topics/types.js'
import { Badge, Notice } from '../../ui/index.js'

const STATES = {
  mirrored: { label: 'Mirrored', tone: 'info' },
  'half-promoted': { label: 'Half promoted', tone: 'warning' },
  'half-restored': { label: 'Half restored', tone: 'warning' },
} as const

export function CopyBadge({ state }: CopyState) {
  return <Badge tone={STATES[state].tone}>{STATES[state].label}</Badge>
}

export function CopyNotice({ state, mirror }: CopyState) {
  const { label, tone } = STATES[state]
  return (
    <Notice tone={tone} title={`This topic is ${label.toLowerCase()}`}>
      {mirror === null ? (
        <>
          It cannot be read or written until its restore is finished. If <code>ottla restore</code> no longer runs,
          repeat that command, or delete the topic.
        </>
      ) : (
        <>
          It can be read, but refuses producers until <code>ottla mirror promote --name {mirror}</code> completes.
        </>
      )}
    </Notice>
  )
}

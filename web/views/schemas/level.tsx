import { useState } from 'preact/hooks'
import type { SubjectLevel } from '#src/serde/registry/types.js'
import { api, Button, Dialog, notify, Select, url } from '../../ui/index.js'

const INHERITED = 'Use the default'
const MEANINGS: Readonly<Record<string, string>> = {
  BACKWARD: 'A new version can read data of the previous one. Upgrade consumers first.',
  BACKWARD_TRANSITIVE: 'A new version can read data of all earlier ones. Upgrade consumers first.',
  FORWARD: 'The previous version can read data of a new one. Upgrade producers first.',
  FORWARD_TRANSITIVE: 'All earlier versions can read data of a new one. Upgrade producers first.',
  FULL: "A new version and the previous one can read each other's data.",
  FULL_TRANSITIVE: "A new version and all earlier ones can read each other's data.",
  NONE: 'Any change is accepted, even if it breaks consumers.',
  [INHERITED]: "Removes the subject's own configuration, including any alias, default metadata and default rules.",
}

/** Sets the compatibility level of a subject, or the default level if `subject` is null. */
export function LevelButton({ subject, current }: { subject: string | null; current: SubjectLevel }) {
  const [level, setLevel] = useState<string | null>(null)
  const initial = current.isInherited ? INHERITED : current.level
  const save = async () => {
    const path = subject === null ? '/api/schemas/level' : url('/api/subject/level', { subject })
    const method = level === INHERITED ? 'DELETE' : 'PUT'
    const result = await api<{ note?: string | null } | null>(method, path, method === 'PUT' ? { level } : undefined)
    notify('Changed the compatibility level.')
    if (result?.note) notify(result.note, 'info')
  }
  return (
    <>
      <Button writes onClick={() => setLevel(initial)}>
        Set compatibility
      </Button>
      {level !== null && (
        <Dialog
          title={subject === null ? 'Default compatibility' : `Compatibility of ${subject}`}
          canSubmit={level !== initial}
          onSubmit={save}
          onClose={() => setLevel(null)}
        >
          <Select
            label="Level"
            options={Object.keys(MEANINGS).filter(name => subject !== null || name !== INHERITED)}
            hint={MEANINGS[level]}
            value={level}
            onChange={setLevel}
          />
        </Dialog>
      )}
    </>
  )
}

import { useState } from 'preact/hooks'
import { api, Button, Dialog, links, navigate, notify, TextField, url } from '../../ui/index.js'

interface DeleteProps {
  subject: string
  /** The version to delete. If undefined, the whole subject is deleted. */
  version?: number
  /** True if the version or subject is already soft-deleted. Deleting it again is permanent. */
  isDeleted: boolean
  /** True if the subject has no versions left after this deletion. */
  isLast: boolean
}

export function DeleteButton({ subject, version, isDeleted, isLast }: DeleteProps) {
  const [typed, setTyped] = useState<string | null>(null)
  const isVersion = version !== undefined
  const what = isVersion ? `version ${version} of ${subject}` : subject
  const how = isDeleted ? ' permanently' : ''
  const remove = async () => {
    await api(
      'DELETE',
      url(isVersion ? '/api/subject/version' : '/api/subject', { subject, version, permanent: isDeleted }),
    )
    notify(`Deleted ${what}${how}.`)
    navigate(isLast ? '/schemas' : links.subject(subject))
  }
  return (
    <>
      <Button kind="danger" isSmall={isVersion} writes onClick={() => setTyped('')}>
        Delete {isVersion ? 'version' : 'subject'}
        {how}
      </Button>
      {typed !== null && (
        <Dialog
          title={`Delete ${what}${how}?`}
          submitLabel="Delete"
          isDestructive
          canSubmit={!isDeleted || typed.trim() === subject.trim()}
          onSubmit={remove}
          onClose={() => setTyped(null)}
        >
          <p>
            {isDeleted
              ? 'Messages written with it can no longer be decoded, unless another subject has the same schema. This cannot be undone.'
              : 'Producers will no longer find it. Consumers can still decode existing messages, until you also delete it permanently.'}
          </p>
          {isDeleted && <TextField label="Type the name of the subject" value={typed} onChange={setTyped} />}
        </Dialog>
      )}
    </>
  )
}

import { useState } from 'preact/hooks'
import { Checkbox, InView, Notice, RequestError } from '../../ui/index.js'

/** The status with which the server refuses a change that it would make with `force`. */
const NEEDS_FORCE = 409

/**
 * Lets the user insist on a change after the server has objected. `change` identifies the change, so that the consent
 * ends when the form is edited. `attempt` resolves with false if the user must first answer `question`.
 */
export function useInsistence(change: string, label: string) {
  const [objection, setObjection] = useState<{ change: string; message: string; isAgreed: boolean } | null>(null)
  const current = objection?.change === change ? objection : null
  const attempt = async (send: (force: true | undefined) => Promise<unknown>): Promise<boolean> => {
    try {
      await send(current?.isAgreed || undefined)
      return true
    } catch (error) {
      if (!(error instanceof RequestError && error.status === NEEDS_FORCE)) throw error
      setObjection({ change, message: error.message, isAgreed: false })
      return false
    }
  }
  const question = current && (
    <InView>
      <Notice tone="warning" title="Nothing was changed">
        <p>{current.message}</p>
        <Checkbox
          label={label}
          required
          value={current.isAgreed}
          onChange={isAgreed => setObjection({ ...current, isAgreed })}
        />
      </Notice>
    </InView>
  )
  return { attempt, question }
}

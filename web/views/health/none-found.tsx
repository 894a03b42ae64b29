import type { ComponentChildren } from 'preact'
import type { Overview } from '#src/services/console/api/health/types.js'
import { Empty } from '../../ui/index.js'

/** Explains an empty list of `what`. Shows `children`, which say that there is none, only if nothing can be missing. */
export function NoneFound({ what, of, children }: { what: string; of: Overview; children: ComponentChildren }) {
  if (of.gaps.length > 0) return <Empty title="Unknown">Some data could not be read.</Empty>
  if (of.isRestricted) return <Empty title={`No ${what} that you may see`} />
  return <>{children}</>
}

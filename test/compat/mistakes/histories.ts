import type { Scenario } from './site.js'

export const historyScenarios: readonly Scenario[] = []

import type { Story } from '../story.js'
import { JOB_STORIES } from './jobs.js'
import { OWN_RULE_STORIES } from './own-rules.js'
import { RESTART_STORIES } from './restarts.js'
import { TOPIC_STORIES } from './topics.js'
import { WIPE_STORIES } from './wipes.js'

export const STORIES: readonly Story[] = [
  WIPE_STORIES,
  RESTART_STORIES,
  TOPIC_STORIES,
  JOB_STORIES,
  OWN_RULE_STORIES,
].flat()

/** The operands of the commands that name one actor, and of those that name one of its alarms or activities. */
export const ACTOR_OPERAND = { KEY: "the actor's whole key, such as subs/1" } as const;

export const ALARM_OPERANDS = {
  ...ACTOR_OPERAND,
  "[NAME]": "name of the alarm; leave it out for the alarm without a name",
} as const;

export const ACTIVITY_OPERANDS = {
  ...ACTOR_OPERAND,
  ID: 'id of the activity, as "hedgerow actor show" prints it',
} as const;

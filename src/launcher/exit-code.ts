/** Exit code of a shell that finds no program. */
export const NOT_FOUND = 127;

// Generated from the server's declarations by scripts/make_reference.py. Do not edit.

export const ANSWER_HEADING = "answer: ";
export const MAX_ANSWER_CHARS = 100;

/**
 * The one rule for names that people type. Devices encode "é" as either one or two code points, and users cannot see
 * the difference. Two names are therefore the same if their composed forms (NFC) are equal. New keys are stored
 * composed, and whatever is already stored under another spelling keeps it.
 */

/** The form in which names are compared. */
export const composed = (name: string): string => name.normalize("NFC");

/** The spellings under which a name may be stored. The typed one comes first, in case several exist. */
export const spellingsOf = (name: string): string[] => [...new Set([name, composed(name), name.normalize("NFD")])];

/** Whether the key's first segment is a spelling of the bucket's name. */
export const isInBucket = (key: string, bucket: string): boolean => composed(key).startsWith(`${composed(bucket)}/`);

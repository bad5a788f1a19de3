import { z } from "zod";

const LENGTH = "Enter 1 to 200 characters.";
export const Note = z.object({ text: z.string().min(1, LENGTH).max(200, LENGTH), by: z.string() });

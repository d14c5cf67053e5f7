// The parts of the booking screen that only members need. They come with others.js, which keeps a first visit small.

import { Company } from "./company.js";
import { joinWaitlist, showOwn } from "./own_booking.js";
import { showAnswer, showRefusal } from "./results.js";

export default { Company, joinWaitlist, showAnswer, showOwn, showRefusal };

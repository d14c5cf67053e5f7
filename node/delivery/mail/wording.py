"""The English and Russian texts of booking emails, for desks and for rooms."""

from typing import NamedTuple

from deskraft.node.delivery.localization import Language


class Words(NamedTuple):
    title: str
    place: str
    time: str
    affected_dates: str
    whole_series: str
    each_day: str
    length: str
    reason: str
    number: str
    before: str
    confirmed: tuple[str, str]  # The subject line and the opening sentence, as in the other pairs.
    confirmed_for_you: str
    confirmed_by_deputy: str
    restored: tuple[str, str]
    promoted: tuple[str, str]
    turn: str
    moved: tuple[str, str]
    ended: tuple[str, str]
    change_declined: tuple[str, str]
    change_lapsed: str
    change_waits: str
    clocks_changed: tuple[str, str]
    shifted: str
    moved_for_you: str
    moved_by_deputy: str
    cancelled: tuple[str, str]
    cancelled_for_you: str
    cancelled_by_deputy: str
    released: tuple[str, str]
    released_by_staff: str
    requested: tuple[str, str]
    waits: str
    approved: tuple[str, str]
    declined: tuple[str, str]
    lapsed: str
    affected: tuple[str, str]
    still_valid: str
    series_ending: tuple[str, str]
    colleague: tuple[str, str]
    others: str
    waiting: tuple[str, str]
    how_many: str
    reminder: tuple[str, str]
    begun: str
    check_in: str
    code: tuple[str, str]
    code_how: str
    enter_code: str
    code_ignore: str
    code_causes: dict[str, str]  # The opening of a code that the user may not have requested, by its cause.
    no_account: tuple[str, str]  # The last remark of such a code, without and with the opt-out link.
    not_me: tuple[str, str]  # The sentence that explains the "This was not me" link, and the link's label.
    footer: str
    page: str
    open_booking: str
    front_desk: str
    address: str
    contact: str


WORDS: dict[Language, Words] = {
    "en": Words(
        title="Title",
        place="Where",
        time="When",
        affected_dates="Affected dates",
        whole_series="The whole series",
        each_day="The same check-in time applies on each day of the series.",
        length="Duration",
        reason="Reason",
        number="Booking ID",
        before="Before",
        confirmed=("Booked: {what}", "Your desk is booked."),
        confirmed_for_you="A staff member booked this desk for you.",
        confirmed_by_deputy="This desk was booked on your behalf by someone you authorised.",
        restored=("Restored: {what}", "Your cancelled booking is restored."),
        promoted=("The desk is yours: {what}", "A desk you were waiting for opened up, and we booked it for you."),
        turn="A desk you were waiting for opened up.",
        moved=("Moved: {what}", "You moved your booking."),
        ended=("Ended early: {what}", "Your booking was ended early. The desk is now available to others."),
        change_declined=("Change declined: {what}", "A staff member declined the change. Your original booking still stands."),
        change_lapsed="The change was not approved in time. Your original booking still stands.",
        change_waits="The change needs staff approval. If it is declined, you keep your original booking.",
        clocks_changed=(
            "Calendar update: {what}",
            "The rules of the time zone have changed. Your booking keeps its local time, and this email updates your calendar.",
        ),
        shifted="The rules of the time zone have changed. You booked {time} local time, but those hours are no longer "
        "available, so your booking now has the time below.",
        moved_for_you="A staff member moved your booking.",
        moved_by_deputy="Your booking was moved by someone you authorised.",
        cancelled=("Cancelled: {what}", "You cancelled your booking."),
        cancelled_for_you="A staff member cancelled your booking.",
        cancelled_by_deputy="Your booking was cancelled by someone you authorised.",
        released=("Released: {what}", "You did not check in on time, so your desk was released."),
        released_by_staff="A staff member marked your booking as a no-show and released it. If that is a mistake, contact the front desk.",
        requested=("Waiting for approval: {what}", "Your booking needs staff approval. We will hold the desk in the meantime."),
        waits="The booking needs staff approval. We will hold the desk in the meantime.",
        approved=("Approved: {what}", "Your booking has been approved."),
        declined=("Declined: {what}", "A staff member declined your booking."),
        lapsed="Your request expired before it was approved, so the desk was released.",
        affected=(
            "Please check: {what}",
            "The space will be closed, or your desk out of service, during your booking.",
        ),
        still_valid="Your booking still stands. You can switch desks, move it or cancel it in “My bookings”.",
        series_ending=(
            "Your series ends soon: {what}",
            "This is the last date of your series. To keep it going, choose “Extend series” in “My bookings”.",
        ),
        colleague=("{who} booked a desk: {what}", "{who}, a colleague you follow, has a new booking."),
        others="More new bookings",
        waiting=("Bookings awaiting approval: {what}", "Approve or decline these requests at the front desk before they expire."),
        how_many="Waiting",
        reminder=("Starting soon: {what}", "Your booking starts {in_time}."),
        begun="Your booking has started.",
        check_in="Check in on time, or your booking will be released: {when}",
        code=(
            "Your code: {code}",
            "Use this code to confirm your address and get emails about your desk bookings:",
        ),
        enter_code="Enter the code",
        code_how="Enter it in your account under “Email notifications”, or run: deskraft notifications confirm {code}",
        code_ignore="If you did not request this, ignore this email. You will not be subscribed.",
        code_causes={
            "list": "Your organisation's staff list gives this address to your account. "
            "Confirm it with this code to get emails about your desk bookings:",
            "provider": "Your sign-on provider gives this address to your account. "
            "Confirm it with this code to get emails about your desk bookings:",
        },
        no_account=(
            "If you have no account with us, ignore this email.",
            "If you have no account with us, let us know and we will stop sending codes here for six months.",
        ),
        not_me=("If you did not request this, let us know and we will stop sending codes here for six months.", "This was not me"),
        footer="You received this email because you turned on notifications. "
        "You can manage them or unsubscribe in your account.",
        page="My bookings",
        open_booking="Open the booking",
        front_desk="Open the front desk",
        address="Address",
        contact="Front desk",
    ),
    "ru": Words(
        title="Тема",
        place="Где",
        time="Когда",
        affected_dates="Какие даты затронуты",
        whole_series="Вся серия",
        each_day="В это же время нужно отмечаться в каждый день серии.",
        length="Длительность",
        reason="Причина",
        number="Номер брони",
        before="Было",
        confirmed=("Забронировано: {what}", "Место забронировано."),
        confirmed_for_you="Сотрудник забронировал для вас место.",
        confirmed_by_deputy="Место забронировал человек, которому вы доверили бронирование.",
        restored=("Восстановлено: {what}", "Отменённая бронь восстановлена."),
        promoted=("Место ваше: {what}", "Место, которое вы ждали, освободилось и забронировано для вас."),
        turn="Место, которое вы ждали, освободилось.",
        moved=("Перенесено: {what}", "Вы перенесли бронь."),
        ended=("Завершено досрочно: {what}", "Бронь завершена досрочно. Оставшееся время могут занять другие."),
        change_declined=("Изменение отклонено: {what}", "Сотрудник отклонил изменение. Прежняя бронь остаётся в силе."),
        change_lapsed="Изменение не подтвердили вовремя. Прежняя бронь остаётся в силе.",
        change_waits="Изменение должен подтвердить сотрудник. Если его отклонят, прежняя бронь останется в силе.",
        clocks_changed=(
            "Обновление календаря: {what}",
            "Правила часового пояса изменились. Местное время вашей брони осталось прежним, а это письмо обновит ваш календарь.",
        ),
        shifted="Правила часового пояса изменились. Вы бронировали на {time} по местному времени, но эти часы уже "
        "недоступны, поэтому теперь у брони время, указанное ниже.",
        moved_for_you="Сотрудник перенёс вашу бронь.",
        moved_by_deputy="Вашу бронь перенёс человек, которому вы доверили бронирование.",
        cancelled=("Отменено: {what}", "Вы отменили бронь."),
        cancelled_for_you="Сотрудник отменил вашу бронь.",
        cancelled_by_deputy="Вашу бронь отменил человек, которому вы доверили бронирование.",
        released=("Бронь снята: {what}", "Вы не отметились вовремя, поэтому бронь снята."),
        released_by_staff="Сотрудник отметил неявку и снял вашу бронь. Если это ошибка, обратитесь на ресепшен.",
        requested=("Ждёт подтверждения: {what}", "Вашу бронь должен подтвердить сотрудник. До его ответа место остаётся за вами."),
        waits="Бронь должен подтвердить сотрудник. До его ответа место остаётся за вами.",
        approved=("Подтверждено: {what}", "Ваша бронь подтверждена."),
        declined=("Отклонено: {what}", "Сотрудник отклонил вашу бронь."),
        lapsed="Заявку не подтвердили вовремя, поэтому бронь снята.",
        affected=("Проверьте бронь: {what}", "Во время вашей брони коворкинг будет закрыт или место будет недоступно."),
        still_valid="Бронь остаётся в силе. В разделе «Мои брони» можно сменить место, перенести или отменить бронь.",
        series_ending=(
            "Серия скоро закончится: {what}",
            "Это последняя дата вашей серии. Чтобы продолжить её, выберите «Продлить серию» в разделе «Мои брони».",
        ),
        colleague=("Новая бронь ({who}): {what}", "Новая бронь у коллеги из ваших подписок: {who}."),
        others="Ещё новых броней",
        waiting=("Брони ждут подтверждения: {what}", "Подтвердите или отклоните заявки в разделе «Ресепшен», пока не истёк их срок."),
        how_many="Ждут",
        reminder=("Скоро: {what}", "Ваша бронь начнётся {in_time}."),
        begun="Ваша бронь уже началась.",
        check_in="Не забудьте отметиться вовремя, иначе бронь будет снята: {when}",
        code=("Ваш код: {code}", "Чтобы подтвердить адрес и получать письма о бронях, используйте этот код:"),
        enter_code="Ввести код",
        code_how="Введите его в аккаунте, в разделе «Уведомления на почту», или выполните команду: deskraft notifications confirm {code}",
        code_ignore="Если вы не запрашивали код, проигнорируйте это письмо: подписка не включится.",
        code_causes={
            "list": "В списке сотрудников вашей организации для вашего аккаунта указан этот адрес. "
            "Чтобы получать письма о бронях, подтвердите его этим кодом:",
            "provider": "Провайдер единого входа указал для вашего аккаунта этот адрес. "
            "Чтобы получать письма о бронях, подтвердите его этим кодом:",
        },
        no_account=(
            "Если у вас нет аккаунта, проигнорируйте это письмо.",
            "Если у вас нет аккаунта, сообщите нам, и мы на полгода прекратим отправку кодов на этот адрес.",
        ),
        not_me=("Если вы не запрашивали код, сообщите нам, и мы на полгода прекратим отправку кодов на этот адрес.", "Это не я"),
        footer="Вы получили это письмо, потому что включили уведомления. "
        "Настроить или отключить их можно в аккаунте.",
        page="Мои брони",
        open_booking="Открыть бронь",
        front_desk="Открыть ресепшен",
        address="Адрес",
        contact="Ресепшен",
    ),
}  # fmt: skip

ROOM_WORDS: dict[Language, Words] = {
    "en": WORDS["en"]._replace(
        place="Meeting room",
        confirmed=("Booked: {what}", "Your room is booked."),
        confirmed_for_you="A staff member booked this room for you.",
        confirmed_by_deputy="This room was booked on your behalf by someone you authorised.",
        promoted=("The room is yours: {what}", "A room you were waiting for opened up, and we booked it for you."),
        turn="A room you were waiting for opened up.",
        moved=("Moved: {what}", "You moved your room booking."),
        ended=("Ended early: {what}", "Your booking was ended early. The room is now available to others."),
        cancelled=("Cancelled: {what}", "You cancelled your room booking."),
        released=("Released: {what}", "There was no check-in on time, so your room was released."),
        requested=("Waiting for approval: {what}", "Your booking needs staff approval. We will hold the room in the meantime."),
        waits="The booking needs staff approval. We will hold the room in the meantime.",
        lapsed="Your request expired before it was approved, so the room was released.",
        affected=("Please check: {what}", "The space will be closed, or your room unavailable, during your meeting."),
        still_valid="Your booking still stands. You can switch rooms, move it or cancel it in “My bookings”.",
        colleague=("{who} booked a room: {what}", "{who}, a colleague you follow, has a new booking."),
        reminder=("Starting soon: {what}", "Your meeting starts {in_time}."),
        begun="Your meeting has started.",
    ),
    "ru": WORDS["ru"]._replace(
        place="Переговорная",
        confirmed=("Забронировано: {what}", "Переговорная забронирована."),
        confirmed_for_you="Сотрудник забронировал для вас переговорную.",
        confirmed_by_deputy="Переговорную забронировал человек, которому вы доверили бронирование.",
        promoted=("Переговорная ваша: {what}", "Переговорная, которую вы ждали, освободилась и забронирована для вас."),
        turn="Переговорная, которую вы ждали, освободилась.",
        moved=("Перенесено: {what}", "Вы перенесли бронь переговорной."),
        cancelled=("Отменено: {what}", "Вы отменили бронь переговорной."),
        requested=("Ждёт подтверждения: {what}", "Вашу бронь должен подтвердить сотрудник. До его ответа переговорная остаётся за вами."),
        waits="Бронь должен подтвердить сотрудник. До его ответа переговорная остаётся за вами.",
        affected=("Проверьте бронь: {what}", "Во время вашей встречи коворкинг будет закрыт или переговорная будет недоступна."),
        still_valid="Бронь остаётся в силе. В разделе «Мои брони» можно сменить переговорную, перенести или отменить бронь.",
        reminder=("Скоро: {what}", "Ваша встреча начнётся {in_time}."),
        begun="Ваша встреча уже началась.",
    ),
}  # fmt: skip

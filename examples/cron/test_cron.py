from cron import Cron, NumberedCron, one_invoice

from everyway.testing import assert_holds, assert_violated


def test_both_servers_send_the_invoice_unless_it_has_a_number():
    assert_violated(Cron(), one_invoice, crashes=0)
    assert_holds(NumberedCron(), crashes=1, restarts=1)
